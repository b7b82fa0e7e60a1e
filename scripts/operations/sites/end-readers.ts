/**
 * Ends the sessions for which the replay of a standby cluster waits, before a promotion that ends them anyway. A lower
 * max_standby_archive_delay would not do: a replay that waits already reads no new settings.
 */
import { postgresCommands } from '../../access/ask-server.js';
import type { Docker } from '../../access/docker.js';
import { runIn } from '../../access/image/client.js';

/** Milliseconds. */
const deadline = 10_000;

/** PostgreSQL does not tell whose snapshot or pin it waits for. The age spares the server's own short queries. */
const statement = `
  select count(pg_terminate_backend(pid)) from pg_stat_activity
   where backend_type = 'client backend' and pid <> pg_backend_pid() and xact_start < now() - interval '200 ms'
     and exists (select from pg_stat_activity where backend_type = 'startup'
                    and (wait_event_type in ('Lock', 'BufferPin') or wait_event like 'RecoveryConflict%'))`;

/** It only shortens a wait, so a failure does not matter. */
export async function endBlockingReaders(container: string, docker: Docker): Promise<void> {
  await runIn(docker, container, postgresCommands.run(statement), { deadline });
}
