/** WAL that is on one server alone, as when it dies right after writing. */
import { eventually } from '../support/eventually.js';
import { docker } from '../support/shell.js';
import type { FaultServer } from './fault-cluster.js';

/** Whatever the settings of the database and of the role are. */
const anySession =
  '-c default_transaction_read_only=off -c statement_timeout=0 -c session_preload_libraries= -c role=none';

/** As the superuser on the server itself. */
export async function asSuperuser(server: FaultServer, ...statements: string[]): Promise<string> {
  const commands = statements.flatMap((statement) => ['-c', statement]);
  // otherwise the exit status is that of the last statement
  const psql = ['psql', '-XAtq', '-v', 'ON_ERROR_STOP=1', '-U', 'postgres', ...commands];
  return docker(...server.node.engine, 'exec', '--env', `PGOPTIONS=${anySession}`, server.container, ...psql);
}

/** R19: only a primary whose own checkpoint has reached the next one is rewound. The commit waits for that. */
export async function shareCheckpoint(primary: FaultServer): Promise<void> {
  await asSuperuser(primary, 'CHECKPOINT', "SELECT pg_logical_emit_message(true, 'test', '')");
}

/** WAL that no other server has, more than waits in their sockets: whatever streams is stopped until the server ends. */
export async function writeAlone(server: FaultServer): Promise<void> {
  const stop = "pkill -STOP -f 'postgres: .*walsender .* streaming'";
  await docker(
    ...server.node.engine,
    'exec',
    '--detach',
    server.container,
    'sh',
    '-c',
    `while true; do ${stop}; sleep 0.02; done`,
  );
  const isStopped = async () => server.exec('sh', '-c', "ps -o stat= -C postgres | grep -c '^T' || true");
  await eventually('its streams to stop', isStopped, (stopped) => Number(stopped) > 0, 10_000);
  const fill = "CREATE TABLE public.alone AS SELECT repeat('x', 1000) FROM generate_series(1, 60000)";
  await asSuperuser(server, 'SET synchronous_commit = local', 'DROP TABLE IF EXISTS public.alone', fill);
}
