/** Tries the published ports of the poolers and the exporter as their clients do. A running container proves nothing. */
import { addAbortSignal } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { portsInside, type Endpoint } from '../../cluster/endpoints.js';
import { within } from '../lib/clock.js';
import { messageOf } from '../lib/errors.js';
import { deadlineOn, type Engine } from './engine.js';
import { httpGet } from './http-get.js';
import { compiledWordings } from './image/compiled-wordings.js';
import { logInAt } from './sql.js';

/** After a login at a server has failed, PgBouncer repeats that error to the next client, and only then tries again. */
const formerFailure = { message: /^server login has been failing/, attempts: 5, pause: 100 };
/**
 * A user's local_preload_libraries ends the session after PostgreSQL has admitted it. Our other sessions override that
 * setting at login, which PgBouncer does not allow, and ALTER ROLE cannot. The setting may be for this role or
 * database alone; scripts/status/preloads.ts tries the one for everybody.
 */
const usersLibrary = '$libdir/plugins/';

/**
 * Why clients cannot log in and run a query; undefined if they can. It uses the pooler's own role and the database
 * postgres: users may change or drop any other, and a switchover does not wait for this role.
 *
 * @param deadline milliseconds
 */
export async function whyNoLogin(
  engine: Engine,
  endpoint: Parameters<typeof logInAt>[1],
  password: string,
  deadline: number,
): Promise<string | undefined> {
  for (let attempt = 1; ; attempt += 1) {
    const why = await logIn(engine, endpoint, password, deadlineOn(engine, deadline)).then(() => undefined, messageOf);
    if (why === undefined || why.includes(usersLibrary)) return undefined;
    if (!formerFailure.message.test(why) || attempt === formerFailure.attempts) return why;
    await sleep(formerFailure.pause);
  }
}

/** Milliseconds; docker exec is slow to start a process. */
const insideDeadline = 10_000;

/**
 * whyNoLogin() for the session address, which cannot see the role and so refuses us too outside the cluster's
 * `allowFrom`. That answer shows that its port works, and the login is repeated from inside its container.
 */
export async function whyNoSession(
  engine: Engine,
  { container, endpoint }: { readonly container: string; readonly endpoint: Endpoint },
  password: string,
  deadline: number,
): Promise<string | undefined> {
  const why = await whyNoLogin(engine, endpoint, password, deadline);
  if (!compiledWordings['outside-allow-from'].test(why ?? '')) return why;
  return whyNoLogin(engine, { container, host: '127.0.0.1', port: portsInside.session }, password, insideDeadline);
}

async function logIn(engine: Engine, endpoint: Endpoint, password: string, deadline: number): Promise<void> {
  // pg's limit only closes the connection: ours comes first, and has the better message
  const login = { user: 'pgraft_pooler', database: 'postgres', password, connectionTimeoutMillis: deadline + 100 };
  // overrides PGOPTIONS, most of which PgBouncer would refuse
  const options = '-c application_name=pgraft-cluster';
  const ended = new AbortController();
  const work = async () => {
    const { client, stream } = await logInAt(engine, endpoint, { ...login, options });
    addAbortSignal(ended.signal, stream);
    // PgBouncer closes a server connection that is left in a transaction, so the next check logs in there again
    await client.query('begin; select 1');
    await client.end();
  };
  try {
    await within(deadline, 'the pooler', work());
  } finally {
    ended.abort();
  }
}

/**
 * Why Prometheus gets no metrics; undefined if it does.
 *
 * @param server the host name of a server that answers; without one, only the metrics of the disk are asked for
 * @param deadline milliseconds
 */
export async function whyNoMetrics(
  engine: Engine,
  endpoint: Endpoint,
  server: string | undefined,
  deadline: number,
): Promise<string | undefined> {
  const path = server === undefined ? '/metrics' : `/probe?target=${server}`;
  const request = { path, what: 'the exporter', deadline: deadlineOn(engine, deadline) };
  try {
    const { status, body } = await httpGet(engine, endpoint, request);
    if (status !== 200) return `${path} is answered with status ${status}`;
    return server === undefined || /^pg_up 1$/m.test(body) ? undefined : `it cannot log in to ${server}`;
  } catch (error) {
    return messageOf(error);
  }
}
