/** Reads what the review needs to tell what the hook Catalog would do. It commits nothing. */
import { commandName } from '../../../base/commands.mjs';
import type { Catalog } from '../../../cluster/catalog.js';
import { versionOfImage } from '../../../cluster/image-tag.js';
import { codeOf, messageOf } from '../../lib/errors.js';
import { openDocker } from '../../access/docker.js';
import { hasImage } from '../../access/engines.js';
import { withLive, type Live } from '../../access/open.js';
import { primaryOf } from '../../access/view.js';
import { recordsIfKnown } from '../../access/server-records.js';
import { installed } from '../../access/image/paths.js';
import { changesOf, obstaclesOf, type Change } from '../../catalog/changes.js';
import { nothingExists, readExisting, type Existing } from '../../catalog/existing.js';
import { lockedRoles, readJobs, type Jobs } from '../../catalog/jobs.js';
import { packagedLocales } from '../../catalog/locales.js';
import { readOwned, type Owned } from '../../catalog/owned.js';
import { readLogins, unknownRolePassword } from '../../catalog/passwords.js';
import { queryOf, type Query } from '../../catalog/session.js';
import { roleSql } from '../../catalog/statements.js';
import {
  changesBy,
  plannedCatalog,
  reviewCatalog,
  rolesToWrite,
  withRemoved,
  worldsOf,
  type CatalogReview,
  type PlannedCatalog,
} from '../../plan/catalog.js';
import { demotions } from '../../plan/demotions.js';
import { asDeployed } from '../../plan/deployed-catalog.js';
import { withoutCredentials } from '../../plan/redact.js';
import { factsOf, type ReviewInput } from '../../plan/situation.js';
import { removedRolesIn } from '../shared/removed-roles.js';
import { checkAccess } from './access-checks.js';
import type { Checked } from './plan-checks.js';
import { readTasks } from '../../catalog/aftermath.js';
import { readClients } from '../../catalog/follow-up.js';
import { serversOf } from '../../catalog/open-sessions.js';
import { readPoolers } from '../../catalog/pools.js';
import type { OpenSessions } from '../../plan/sessions.js';

type Context = Pick<Checked, 'plan' | 'cluster' | 'withDocker' | 'inquiry'>;
type Found = Pick<ReviewInput, 'prefix' | 'changes' | 'situation' | 'firstUnfinished' | 'restore' | 'marked' | 'held'>;

interface Reading {
  readonly existing: Existing | undefined;
  readonly obstacles?: readonly string[];
  readonly owned?: readonly Owned[];
  readonly jobs?: Jobs;
  readonly sessions?: OpenSessions;
  readonly unwritable?: readonly string[];
  readonly unchecked?: readonly string[];
}

/** @returns no review for a cluster that declares no role and no database, and never has */
export async function checkCatalog(
  found: Found,
  context: Context,
): Promise<{ catalog?: CatalogReview; unchecked: readonly string[] }> {
  const { changes, held, restore } = found;
  const { plan, cluster, withDocker } = context;
  // without `cluster`, the hooks are another version's or there are none
  const planned = cluster && changes.declared.length > 0 ? await readPlanned(found, context) : undefined;
  if (planned === undefined) return { unchecked: [] };
  const {
    existing,
    owned,
    jobs,
    sessions,
    obstacles = [],
    unwritable = [],
    unchecked = [],
  } = await read(planned, found, context);
  const isProtected = changes.protection.after || (held === undefined ? changes.protection.before : held.length > 0);
  // No deploy follows a review without Docker. A backup, or a standby cluster's source, may have what was dropped.
  const mayDiffer = planned.hasFailed || restore?.acts === true || cluster?.standbyOf !== undefined;
  const trustsState = existing === undefined && !withDocker && !mayDiffer;
  const believed = trustsState ? asDeployed(planned.before) : existing;
  const catalog = reviewCatalog(planned, {
    access: await checkAccess(planned, found, context, { existing, clients: sessions?.clients ?? [] }),
    existing,
    trustsState,
    owned,
    jobs,
    sessions,
    obstacles: [...(believed ? obstaclesOf(planned.after, believed, isProtected) : []), ...obstacles],
    repair: commandName('start'),
  });
  if (planned.runs || (planned.after.removed ?? []).length > 0 || rolesToWrite(plan).length > 0 || !withDocker)
    return { catalog: { ...catalog, unwritable }, unchecked };
  // the deploy does not depend on it
  const remarks = unchecked.map((what) => `Not known: ${withoutCredentials(what)}`);
  return { catalog: { ...catalog, remarks: [...catalog.remarks, ...remarks] }, unchecked: [] };
}

/** The deploy takes the removed roles from the servers, and after an interrupted deploy the state no longer has them. */
async function readPlanned(found: Found, { plan, inquiry }: Context): Promise<PlannedCatalog | undefined> {
  const planned = plannedCatalog(plan);
  if (found.restore?.acts === true) return withRemoved(planned, []);
  if (found.situation.kind !== 'live') return planned;
  const records = recordsIfKnown(await inquiry.look());
  return records === undefined ? planned : withRemoved(planned, removedRolesIn(records, planned?.after));
}

async function read(planned: PlannedCatalog, found: Found, context: Context): Promise<Reading> {
  const { prefix, situation, restore } = found;
  const unknown = (why: string) => ({
    existing: undefined,
    unchecked: [`Which roles and databases exist, and what was changed in them by hand: ${why}.`],
  });
  if (restore?.acts === true) return unknown('only the restore shows that');
  const primary = situation.kind === 'live' ? primaryOf(situation.view)?.endpoint : undefined;
  try {
    if (factsOf(found).first) return await beforeFirstDeploy(planned.after, context);
    if (situation.kind !== 'live' || primary === undefined)
      return unknown(context.withDocker ? 'no primary answers' : 'that takes Docker');
    return await withLive({ prefix }, async (live) => {
      const query = queryOf(live, primary);
      const reading = await readPrimary(planned, query, found, context);
      const places = { servers: serversOf(situation.view, live), poolers: await readPoolers(live) };
      return {
        ...reading,
        sessions: { ...(await readClients(places)), tasks: await readTasks(query) },
        unwritable: await unknownPasswords(
          rolesToWrite(context.plan),
          { ...reading, declared: planned.after },
          live,
          query,
        ),
      };
    });
  } catch (error) {
    return unknown(messageOf(error));
  }
}

async function beforeFirstDeploy(declared: Catalog, context: Context): Promise<Reading> {
  const hasSettings = declared.roles.some(({ settings }) => settings.length > 0);
  return {
    existing: { ...nothingExists, available: await extensionsInImage(declared, context) },
    unchecked: [
      ...(hasSettings ? ['Whether PostgreSQL accepts the settings of the roles: there is no server yet.'] : []),
      ...uncheckedLocales(declared, nothingExists),
    ],
  };
}

/** For servers that are yet to be made. The locales of existing databases are checked with the rest of a new image. */
function uncheckedLocales({ databases }: Catalog, existing: Existing): string[] {
  return packagedLocales(databases.filter(({ name }) => !existing.databases.has(name))).map(
    (locale) => `Whether the package locales-all has the locale ${locale}: only the new servers can tell.`,
  );
}

async function readPrimary(
  planned: PlannedCatalog,
  query: Query,
  { changes }: Found,
  context: Context,
): Promise<Reading> {
  const { before, after, runs } = planned;
  const both = {
    ...after,
    roles: [...before.roles, ...after.roles],
    databases: [...before.databases, ...after.databases],
  };
  const existing = await readExisting(both, query);
  const due = changesBy(planned, existing);
  const jobs = await readJobs(lockedRoles(due), existing, query);
  if (!runs) return { existing, jobs };
  const mayChangeImage = changes.nodes.some(({ action }) => action === 'replaced');
  return {
    existing: mayChangeImage
      ? { ...existing, available: await extensionsInImage(after, context), offers: undefined, lackingLocales: [] }
      : existing,
    unchecked: mayChangeImage ? uncheckedLocales(after, existing) : [],
    obstacles: await refusedSettings(due, query),
    jobs,
    owned: await readOwned(demotions(...worldsOf(planned, existing)), existing, query),
  };
}

/** A role without a password gets a generated one, and so does one that changes between password and certificate. */
async function unknownPasswords(
  roles: readonly string[],
  { existing, declared }: Pick<Reading, 'existing'> & { readonly declared: Catalog },
  live: Live,
  query: Query,
): Promise<string[]> {
  const changes = existing === undefined ? [] : changesOf(declared, existing);
  const renewed = changes.flatMap((change) => (change.kind === 'change-login' ? change.role : []));
  const keeping = roles.filter((role) => existing?.roles.get(role)?.hasPassword === true && !renewed.includes(role));
  const logins = await readLogins(keeping, live, query);
  return keeping.filter((role) => logins.get(role)?.password === undefined).map(unknownRolePassword);
}

/** Undefined if nobody needs them, or without the image, which the review then names as unchecked. */
async function extensionsInImage(
  { databases }: Catalog,
  { cluster, withDocker }: Context,
): Promise<string[] | undefined> {
  if (cluster === undefined || !withDocker || databases.every(({ extensions }) => extensions.length === 0))
    return undefined;
  const docker = openDocker();
  const { image } = cluster.server;
  if (!(await hasImage(image, docker))) return undefined;
  const engine = docker.engineOf(cluster.nodes[0]?.container ?? '');
  const { ok, stdout, problem } = await engine.runContainer(
    { image, entrypoint: 'ls', command: [`${installed.shared}/${versionOfImage(image)}/extension`] },
    { deadline: 60_000 },
  );
  if (!ok) throw new Error(problem);
  return stdout.split('\n').flatMap((file) => /^(.+)\.control$/.exec(file)?.[1] ?? []);
}

/** SQLSTATE classes: not supported, bad value, unknown name, not settable. */
const refusing = /^(0A|22|42|55P02)/;

/** Only ALTER ROLE checks a value as ALTER ROLE does, so it runs in a transaction that is rolled back. */
async function refusedSettings(changes: readonly Change[], query: Query): Promise<string[]> {
  const statements = changes.flatMap((change) =>
    change.kind === 'set' ? roleSql({ ...change, role: 'postgres' }, String) : [],
  );
  if (statements.length === 0) return [];
  try {
    await query(['begin', ...new Set(statements), 'rollback'].join(';\n'));
    return [];
  } catch (error) {
    if (!refusing.test(codeOf(error))) throw error;
    return [`PostgreSQL rejects a setting of a role: ${messageOf(error)}; correct it in roles`];
  }
}
