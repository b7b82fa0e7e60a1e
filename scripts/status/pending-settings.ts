/** Finds the settings that a server has been given, and takes only when it is restarted. */
import { commandName } from '../../base/commands.mjs';
import { limitChanges, restartSettingsIn, standbyLimits } from '../../cluster/settings/postgres.js';
import type { Container } from '../access/docker.js';
import { readEach, type OnUnknown, type ServerEndpoint, type Sql } from '../access/sql.js';
import type { ClusterView } from '../access/view.js';
import type { PendingSettings } from '../access/view-details.js';
import { standbyOf } from './standby.js';

// The flag stays when a setting that never took effect is withdrawn, and no restart changes what is on the command line.
const query = `
  select name, setting, pending_restart and source not in ('command line', 'override') and (source = 'configuration file'
           or lower(name) in (select lower(f.name) from pg_file_settings f where error is not null)) as pending
    from pg_settings where pending_restart or name = any ($1) order by name`;

/** Servers without such settings, or without an answer within `deadline` milliseconds, are left out. */
export async function readPendingSettings(
  sql: Sql,
  servers: readonly ServerEndpoint[],
  { containers, deadline }: { readonly containers: readonly Container[]; readonly deadline: number },
  onUnknown?: OnUnknown,
): Promise<PendingSettings[]> {
  const answers = await readEach(
    servers,
    async ({ id, endpoint }) => {
      const rows = await sql.query(endpoint, query, { values: [standbyLimits], deadline });
      const { container = `node ${id}`, environment = [] } = containers.find(({ node }) => node === id) ?? {};
      const declared = restartSettingsIn(environment);
      const settings = rows.map((row) => ({ name: String(row['name']), from: String(row['setting']), row }));
      // a server starts with the limits that its data requires (images/server/node/postgres/limits.sh), so these have no flag
      const { lowered } = limitChanges(settings.map(({ name, from }) => ({ name, from, to: declared[name] })));
      const flagged = settings.filter(({ row }) => row['pending'] === true);
      return { container, names: [...lowered, ...flagged].map(({ name }) => name) };
    },
    onUnknown,
  );
  return answers.filter(({ names }) => names.length > 0);
}

export function pendingRemarks(view: ClusterView): string[] {
  const { pendingSettings = [] } = view;
  const when = standbyOf(view) === undefined ? '' : ', once the cluster is promoted';
  return [...new Set(pendingSettings.flatMap(({ names }) => names))].map((name) => {
    const containers = pendingSettings.filter(({ names }) => names.includes(name)).map(({ container }) => container);
    return `setting ${name} waits for a restart of ${containers.join(' and ')}; ${commandName('start')} does that for a declared setting${when}`;
  });
}
