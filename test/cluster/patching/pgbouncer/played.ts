/** A compiled PgBouncer by itself, between clients and a server that a test plays on the loopback interface. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import pg from 'pg';
import { onTestFinished } from 'vitest';
import { until } from '../../../extension/pooler/relay.js';
import { releasePorts, takePorts } from '../../../support/ports.js';
import { mustRun } from '../../../support/shell.js';

type Part = string | number | Buffer;

function bytesOf(part: Part): Buffer {
  if (typeof part !== 'number') return Buffer.from(part);
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(part);
  return bytes;
}

/** A number takes four bytes. A startup message has the type ''. */
export function message(type: string, ...parts: Part[]): Buffer {
  const body = Buffer.concat(parts.map(bytesOf));
  return Buffer.concat([Buffer.from(type), bytesOf(body.length + 4), body]);
}

export const startup = (user: string) => message('', 0x30000, `user\0${user}\0database\0played\0\0`);
export const ready = message('Z', 'I');
export const welcome = [message('R', 0), message('S', 'integer_datetimes\0on\0'), ready];

/** One end of a connection. */
class End {
  /** All that has arrived, with a character for each byte. */
  got = '';
  hasEnded = false;

  constructor(private readonly socket: Socket) {
    socket.on('data', (bytes: Buffer) => (this.got += bytes.toString('latin1')));
    for (const event of ['end', 'error']) socket.on(event, () => (this.hasEnded = true));
  }

  send(...messages: Buffer[]): this {
    this.socket.write(Buffer.concat(messages));
    return this;
  }

  async gets(text: string): Promise<this> {
    await until(`the text ${JSON.stringify(text)}`, () => this.got.includes(text));
    return this;
  }
}

export interface Played {
  /** Connects a client. */
  connect(): End;
  /** Waits for PgBouncer's connection to the server with that index, and for its startup message. */
  server(index: number): Promise<End>;
  /** Runs a command of the admin console. */
  command(text: string): Promise<unknown[]>;
}

/**
 * Starts /pgbouncer/pgbouncer for this test. It admits every client, and has a password for the roles `lookup` and `known`.
 *
 * @param container it shares this machine's network
 */
export async function startPgBouncer(container: string): Promise<Played> {
  const ends: End[] = [];
  const listener = createServer((socket) => ends.push(new End(socket)));
  onTestFinished(() => void listener.close());
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  const [port = 0] = await takePorts(17600, 17699, 1);
  const files = {
    users: '"lookup" "secret"\n"known" "secret"',
    ini: `[databases]
played = host=127.0.0.1 port=${(listener.address() as AddressInfo).port} auth_user=lookup
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = ${port}
unix_socket_dir =
auth_type = trust
auth_file = /tmp/users
admin_users = known
pool_mode = transaction
max_prepared_statements = 0
server_tls_sslmode = disable
server_login_retry = 0`,
  };
  for (const [name, text] of Object.entries(files))
    await mustRun('docker', ['exec', '--interactive', container, 'tee', `/tmp/${name}`], { input: `${text}\n` });
  const script = '/pgbouncer/pgbouncer /tmp/ini & read -r _; kill -QUIT $!; wait';
  const child = spawn('docker', ['exec', '--interactive', '--user', 'nobody', container, 'sh', '-c', script]);
  const closed = once(child, 'close');
  let log = '';
  child.stderr.on('data', (text: Buffer) => (log += text.toString()));
  const admin = new pg.Client({ host: '127.0.0.1', port, user: 'known', database: 'pgbouncer' });
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(log);
    child.stdin.end();
    await closed;
    releasePorts([port]);
  });
  await until('PgBouncer to start', () => log.includes('process up'));
  await admin.on('error', () => undefined).connect();

  return {
    connect() {
      const socket = connect({ port, host: '127.0.0.1' });
      onTestFinished(() => void socket.destroy());
      return new End(socket);
    },
    async server(index) {
      await until(`connection ${index} to the server`, () => ends.length > index);
      return (ends[index] as End).gets('user\0');
    },
    command: async (text) => (await admin.query<object>(text)).rows,
  };
}
