/**
 * Updates the extension pgraft in every database, and creates it and pg_stat_statements again where they have an OID of
 * initdb's range (migrations/extension-oids.ts). It can be repeated. The cluster works without it, so
 * what it cannot do is a warning, here and in the status.
 */
import { commandName } from '../../../base/commands.mjs';
import type { Endpoint } from '../../../cluster/endpoints.js';
import { containerName } from '../../../cluster/topology.js';
import type { Answer } from '../../access/ask-server.js';
import type { ClusterObjects } from '../../access/docker.js';
import type { Live } from '../../access/open.js';
import { surveyExtensions, type ExtensionSurvey, type OutdatedExtension } from '../../access/outdated-extensions.js';
import { readCluster } from '../../access/read.js';
import { findNode, primaryOf, type ClusterView } from '../../access/view.js';
import { queryOf, type Query } from '../../catalog/session.js';
import type { Clock } from '../../lib/clock.js';
import { codeOf, messageOf } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import { dependentsSentence } from '../../status/extensions.js';
import { partsSql, type Part } from '../../migrations/extension-parts.js';
import { preamble, updateSql } from './statements.js';
import { recreateSql } from '../../migrations/extension-oids.js';

export interface ExtensionTools {
  readonly survey: (container: string) => Promise<Answer<ExtensionSurvey>>;
  readonly queryOf: (endpoint: Endpoint) => Query;
  readonly clock: Clock;
  readonly report: Pick<Report, 'note'>;
}

/** Milliseconds. The survey takes a connection to each database. */
const deadlines = { server: 10_000, survey: 600_000 };
/** A dashboard holds the lock of a view for a moment; the pause, in milliseconds, lets those pass that queued behind us. */
const retries = { attempts: 5, pause: 1_000 };
/** SQLSTATEs: lock_not_available, deadlock_detected. */
const lockErrors = ['55P03', '40P01'];

/** Call it after the last server has been replaced. @returns whether it changed a database */
export async function updateExtensions(live: Live, report: Report, objects?: ClusterObjects): Promise<boolean> {
  const view = await readCluster(live, { askEntryPoint: false, ...(objects && { objects }) });
  if (view === undefined) return false;
  return updateExtensionsOf(view, {
    survey: async (container) => surveyExtensions(live.docker, container, { deadline: deadlines.survey }),
    queryOf: (endpoint) => queryOf(live, endpoint),
    clock: live.clock,
    report,
  });
}

/** @returns whether it changed a database */
export async function updateExtensionsOf(view: ClusterView, tools: ExtensionTools): Promise<boolean> {
  const { report } = tools;
  const warn = (problem: string) => {
    report.note(`warning: ${problem}; afterwards run ${commandName('start')}`);
    return false;
  };
  const primary = primaryOf(view);
  if (primary?.endpoint === undefined) return warn('the extensions were not checked: no server accepts writes');
  const survey = await tools.survey(primary.container);
  if (!survey.ok) return warn(`the extensions were not checked: ${survey.problem}`);
  const { outdated, closed, unread } = survey.value;
  for (const error of unread) warn(`the extensions were not checked in database ${error}`);
  if (outdated.length === 0) return false;
  for (const name of closed) warn(`database ${name} keeps its extensions as they are until it allows connections`);
  for (const one of outdated) if (one.dependents.length > 0) report.note(`warning: ${dependentsSentence(one)}`);
  const due = outdated.filter((one) => one.update !== null || canBeRecreated(one));
  if (due.length === 0) return false;
  const obstacle = await whyWait(view, tools);
  if (obstacle !== undefined)
    return warn(`the update of the extensions waits until every server has the new library: ${obstacle}`);

  const query = tools.queryOf(primary.endpoint);
  let hasChanged = false;
  const attempt = async (database: string, extensions: readonly OutdatedExtension[]) => {
    try {
      await patiently(async () => change(database, extensions, query), tools.clock);
      report.note(`database ${database}: ${extensions.map(doneText).join(', ')}`);
      hasChanged = true;
      return true;
    } catch (error) {
      const cause = isLockError(error)
        ? 'another transaction uses one of their objects, and must end'
        : messageOf(error);
      return warn(`the extensions of database ${database} could not be ${goalText(extensions)}: ${cause}`);
    }
  };
  for (const database of new Set(due.map((one) => one.database))) {
    const own = due.filter((one) => one.database === database);
    const updates = own.filter(({ update }) => update !== null).map((one) => ({ ...one, hasSystemOid: false }));
    // new functions must not wait for what only pg_upgrade needs
    if (!(await attempt(database, own)) && updates.length > 0 && own.some(canBeRecreated))
      await attempt(database, updates);
  }
  return hasChanged;
}

function canBeRecreated({ hasSystemOid, dependents }: OutdatedExtension): boolean {
  return hasSystemOid && dependents.length === 0;
}

/** The catalog reaches every member with the WAL, and a function that its library lacks would fail there. */
async function whyWait(view: ClusterView, tools: ExtensionTools): Promise<string | undefined> {
  if (view.members.length === 0) return 'the members are not known';
  const text = "select default_version as version from pg_available_extensions where name = 'pgraft'";
  const servers = await Promise.all(
    view.members.map(async ({ id }) => {
      const { endpoint, postgres } = findNode(view, id) ?? {};
      const query = endpoint !== undefined && postgres?.accepting === true ? tools.queryOf(endpoint) : undefined;
      const rows = await query?.<{ version: string }>(text, { deadline: deadlines.server }).catch(() => undefined);
      return { container: containerName(view.prefix, id), version: rows?.[0]?.version };
    }),
  );
  const versions = new Set(servers.map(({ version }) => version));
  if (versions.size === 1 && !versions.has(undefined)) return undefined;
  return servers
    .map(({ container, version }) => `${container} ${version === undefined ? 'does not answer' : `has ${version}`}`)
    .join(', ');
}

/** One transaction in one message, so that no lock is held while this machine has the turn. */
async function change(database: string, extensions: readonly OutdatedExtension[], query: Query): Promise<void> {
  const statements = [...preamble];
  // pg_stat_statements last: its views are all that others may wait for
  for (const extension of [...extensions].sort((a, b) => Number(b.name === 'pgraft') - Number(a.name === 'pgraft'))) {
    const { name, update } = extension;
    if (canBeRecreated(extension)) {
      const [row] = await query<{ parts: Part[] | null }>(`select ${partsSql(name)} as parts`, { database });
      statements.push(...recreateSql(name, row?.parts ?? []));
    }
    if (update !== null) statements.push(...updateSql(name, update));
  }
  await query(statements.join(';\n'), { database });
}

async function patiently(work: () => Promise<void>, clock: Clock): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      await work();
      return;
    } catch (error) {
      if (!isLockError(error) || attempt === retries.attempts) throw error;
      await clock.sleep(retries.pause);
    }
  }
}

function isLockError(error: unknown): boolean {
  return lockErrors.includes(codeOf(error));
}

function doneText(extension: OutdatedExtension): string {
  const { name, update } = extension;
  const done = [
    ...(canBeRecreated(extension) ? ['created again'] : []),
    ...(update === null ? [] : [`updated to ${update}`]),
  ];
  return `extension ${name} ${done.join(' and ')}`;
}

function goalText(extensions: readonly OutdatedExtension[]): string {
  return extensions.some(canBeRecreated) ? 'created again' : 'updated';
}
