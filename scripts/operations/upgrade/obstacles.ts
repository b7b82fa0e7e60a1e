/** What in a running cluster stands in the way of an upgrade. Read-only. */
import { commandName } from '../../../base/commands.mjs';
import type { HookCluster } from '../../../cluster/hook-input.js';
import { oldestVersion } from '../../../cluster/postgres-version.js';
import type { Live } from '../../access/open.js';
import { surveyExtensions } from '../../access/outdated-extensions.js';
import { readServerFacts } from '../../access/server-facts.js';
import { primaryOf, type ClusterView } from '../../access/view.js';
import { volumeDirectory } from '../../access/image/paths.js';
import { inEachDatabase, queryOf, type Query } from '../../catalog/session.js';
import { messageOf, UserError } from '../../lib/errors.js';
import { found, notYet, waitUntil } from '../../lib/wait.js';
import { someOf } from '../../preflight/findings.js';
import { dependentsSentence } from '../../status/extensions.js';
import { problemsOf } from '../../status/health.js';
import { readStatus } from '../../status/read-status.js';
import { listDatabases } from './indexes.js';
import { drainSlots } from './slots.js';

/** Milliseconds. A cluster needs some seconds after a roll. */
const deadlines = { healthy: 20_000, survey: 600_000 };

interface Rule {
  /** Selects `name`. */
  readonly text: string;
  readonly refusal: (names: string) => string;
}

const ofCluster: readonly Rule[] = [
  {
    text: "select format('%L in database %I', gid, database) as name from pg_prepared_xacts",
    refusal: (names) => `there are prepared transactions (${names}); commit them, or roll them back`,
  },
  {
    text: "select datname as name from pg_database where datconnlimit = -2 or not datallowconn and datname <> 'template0'",
    refusal: (names) => `database ${names} allows no connections; allow them, or drop it`,
  },
  {
    text: "select spcname as name from pg_tablespace where spcname !~ '^pg_(default|global)$'",
    refusal: (names) => `there are tablespaces (${names}); move their tables to pg_default, and drop them`,
  },
  {
    text: "select slot_name as name from pg_replication_slots where slot_type = 'logical' and invalidation_reason is not null",
    refusal: (names) => `the logical slot ${names} is invalidated; drop it`,
  },
];

const copyingSubscriptions: Rule = {
  text: `select distinct subname as name from pg_subscription s join pg_subscription_rel on srsubid = s.oid where srsubstate <> 'r'`,
  refusal: (names) => `the subscription ${names} is still copying its tables; let it finish`,
};

export interface Primary {
  readonly container: string;
  readonly query: Query;
}

/** @returns the refusals, and the primary if the cluster is healthy */
export async function findUpgradeObstacles(
  { nodes }: Pick<HookCluster, 'nodes'>,
  live: Live,
): Promise<{ refusals: string[]; primary?: Primary }> {
  let view: ClusterView;
  try {
    view = await awaitHealth(live);
  } catch (error) {
    if (error instanceof UserError) return { refusals: [error.message] };
    throw error;
  }
  const { container = '', endpoint } = primaryOf(view) ?? {};
  if (endpoint === undefined) return { refusals: ['the primary cannot be asked, because its port is not published'] };
  const query = queryOf(live, endpoint);
  const refusals = await Promise.all(view.nodes.map(async (node) => settingRefusals(node.container, live)));
  if (view.members.length !== nodes.length)
    refusals.push(['the members are not the declared servers; deploy those first']);
  for (const rule of ofCluster) refusals.push(await apply(rule, query));
  await inEachDatabase(await listDatabases(query), async (database) => {
    refusals.push(await apply(copyingSubscriptions, query, database));
  });
  refusals.push(await extensionRefusals(container, live));
  await drainSlots(query, live.clock).catch((error: unknown) => refusals.push([messageOf(error)]));
  return { refusals: refusals.flat(), primary: { container, query } };
}

async function awaitHealth(live: Live): Promise<ClusterView> {
  const probe = async () => {
    const view = await readStatus(live);
    const problems = view === undefined ? ['no container is left'] : problemsOf(view);
    return view !== undefined && problems.length === 0 ? found(view) : notYet(problems.join('; '));
  };
  const fix = `an upgrade needs every server; if only a deploy repairs that, make one with postgresVersion ${oldestVersion} first`;
  return waitUntil('a healthy cluster', probe, { deadline: deadlines.healthy, every: 500, fix, clock: live.clock });
}

async function apply({ text, refusal }: Rule, query: Query, database?: string): Promise<string[]> {
  const names = (await query<{ name: string }>(text, { database })).map(({ name }) => name);
  return names.length === 0 ? [] : [refusal(someOf(names))];
}

async function settingRefusals(container: string, { docker }: Live): Promise<string[]> {
  const facts = await readServerFacts(docker, container);
  if (!facts.ok) return [`${container} could not be checked: ${facts.problem}`];
  const { files } = facts.value;
  const oldPlace = `${volumeDirectory}/${oldestVersion}/`;
  const altered = files.filter(({ file }) => file.endsWith('postgresql.auto.conf')).map(({ name }) => name);
  const placed = files.filter(({ name, value }) => value.includes(oldPlace) && name !== 'data_directory');
  return [
    ...(altered.length === 0
      ? []
      : [
          `${container} has ${someOf(altered)} from ALTER SYSTEM, which an upgrade loses; move that to postgresSettings`,
        ]),
    ...placed.map(({ name }) => `${name} names a file in ${oldPlace}, which an upgrade deletes; move it out of there`),
  ];
}

async function extensionRefusals(primary: string, { docker }: Live): Promise<string[]> {
  const survey = await surveyExtensions(docker, primary, { deadline: deadlines.survey });
  if (!survey.ok) return [`the extensions could not be checked: ${survey.problem}`];
  return survey.value.outdated
    .filter(({ hasSystemOid }) => hasSystemOid)
    .map((one) =>
      one.dependents.length > 0
        ? dependentsSentence(one)
        : `the extension ${one.name} of database ${one.database} must be created again; ${commandName('start')} with postgresVersion ${oldestVersion} does that`,
    );
}
