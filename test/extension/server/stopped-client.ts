/** A session whose error does not fit into the socket of its stopped client. It keeps its snapshot until that is sent. */
import { docker, secrets } from '../../support/node-container.js';
import type { Server } from './server-group.js';

const login = 'host=127.0.0.1 user=postgres application_name=stopped';
const session = "FROM pg_stat_activity WHERE application_name = 'stopped'";
/** The context of an error quotes all of the inner statement, so it is kept out of the log. */
const statements = `SET log_min_messages = panic;
  DO $$ BEGIN EXECUTE 'SELECT pg_sleep(60) --' || repeat('x', 20000000); END $$`;
const deadline = 20_000;

export async function stopClient(server: Server): Promise<void> {
  const psql = ['env', `PGPASSWORD=${secrets.superuser_password}`, 'psql', '-X', login, '-c', statements];
  docker(['exec', '--detach', server.hostname, 'timeout', '--signal=KILL', '60', ...psql]);
  await server.answers(`SELECT wait_event ${session}`, 'PgSleep', deadline);
  server.exec(['pkill', '-STOP', '-f', `^[^ ]*psql -X ${login}`]);
}

export async function failAndHang(server: Server): Promise<void> {
  await stopClient(server);
  server.sql(`SELECT pg_cancel_backend(pid) ${session}`);
  await server.answers(`SELECT wait_event ${session}`, 'ClientWrite', deadline);
}

/** With one signal, as a fast shutdown sends. */
export async function expectTermination(server: Server): Promise<void> {
  server.sql(`SELECT pg_terminate_backend(pid) ${session}`);
  await server.answers(`SELECT count(*) ${session}`, '0', deadline);
}
