/** What the drill tells the operator before it asks. */
import type { Live } from '../../access/open.js';
import { answeringServers, type ClusterView } from '../../access/view.js';
import { terminalLine } from '../../lib/terminal-text.js';
import { list } from '../../plan/format.js';
import { clustersBeside } from '../machines/other-clusters.js';
import { applicationName } from './addresses.js';
import type { StepName } from './result.js';
import { superuserOf } from './scratch.js';

/** Milliseconds. */
const deadline = 30_000;
const mostListed = 20;

/** A consumer of changes is a WAL sender. A pool shows the role and the application of the client that it served last. */
const sessionsQuery = `
  select usename as role, datname as database, application_name as application
    from pg_stat_activity
   where backend_type in ('client backend', 'walsender') and usename !~ '^pgraft_'
     and application_name not in ('pgraft-cluster scripts', '${applicationName}')
     and (client_addr is not null or usename <> 'postgres')`;

const deeds: Readonly<Record<StepName, string>> = {
  'kill-primary': 'kill the primary',
  'hang-primary': 'hang the primary',
  'kill-standby': 'kill a standby',
  switchover: 'make a switchover',
  reboot: 'reboot each machine',
  restore: 'restore the backup into a temporary volume',
};

export async function readWarning(live: Live, view: ClusterView, steps: readonly StepName[]): Promise<string[]> {
  const others = steps.includes('reboot') ? await clustersBeside(live.prefix, live.docker.engines) : [];
  const applications = await readApplications(live, view);
  const more = applications.length - mostListed;
  const hasFaults = steps.some((step) => step !== 'restore');
  return [
    `In cluster ${live.prefix}, the drill will ${list(steps.map((step) => deeds[step]))}.`,
    ...(hasFaults
      ? ['That breaks the connections and transactions of all clients, and empties all unlogged tables.']
      : []),
    ...others.map(
      (other) => `Cluster ${other} has servers on these machines too. The drill does not wait for them to recover.`,
    ),
    applications.length === 0 ? 'No application is connected.' : 'These applications are connected:',
    ...applications.slice(0, mostListed).map((line) => `  - ${line}`),
    ...(more > 0 ? [`  - and ${more} more`] : []),
  ].map(terminalLine);
}

async function readApplications(live: Live, view: ClusterView): Promise<string[]> {
  const { sql } = superuserOf(live);
  const asked = answeringServers(view).map(async ({ endpoint }) => sql.query(endpoint, sessionsQuery, { deadline }));
  const counts = new Map<string, number>();
  for (const { role, database, application } of (await Promise.all(asked)).flat()) {
    const place = typeof database === 'string' ? ` in database ${database}` : '';
    const who = `${String(application) || 'an application without a name'}, as role ${String(role)}${place}`;
    counts.set(who, (counts.get(who) ?? 0) + 1);
  }
  return [...counts]
    .sort(([, one], [, other]) => other - one)
    .map(([who, count]) => `${who} (${count} ${count === 1 ? 'connection' : 'connections'})`);
}
