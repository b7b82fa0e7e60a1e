/** The pool's relay and the connections that PgBouncer keeps for one client. The test plays PgBouncer and the servers. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants, mkdtempSync, openSync, rmSync } from 'node:fs';
import { connect, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { buildRelay, Peer, playServer, removeRelay, until, type PlayedServer } from './relay.js';

const login = '\0\0\0\x12\0\x03\0\0user\0app\0\0';
/** With leading zeros, and with the highest bit set in each half. */
const [first, second] = ['0000002a80ff0001', 'f000002b00000002'];

let folder: string;
let container: string;
beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'pgraft-relay-'));
  container = await buildRelay(folder);
});
afterAll(async () => {
  await removeRelay(container);
  rmSync(folder, { recursive: true });
});

/** A relay that leads to the server `one`. The test fails unless it ends without a finding of the sanitizers. */
async function scene() {
  const one = await playServer('127.0.0.2');
  const two = await playServer('127.0.0.3', one.port);
  const home = mkdtempSync(join(folder, 'scene-'));
  const [socket, pipe] = [join(home, 'socket'), join(home, 'bouncer')];
  execFileSync('mkfifo', [pipe]);
  const command = `umask 0 && PGRAFT_BOUNCER_PIPE=${pipe} exec /relay ${socket} ${one.port}`;
  const child = spawn('docker', ['exec', '--interactive', container, 'sh', '-c', command]);
  const closed = once(child, 'close');
  let [log, output] = ['', ''];
  child.stderr.on('data', (text: Buffer) => (log += text.toString()));
  child.stdout.on('data', (text: Buffer) => (output += text.toString()));
  const bouncer = new Peer(new Socket({ fd: openSync(pipe, constants.O_RDWR), writable: false }));
  onTestFinished(async () => {
    child.stdin.end();
    await closed;
    bouncer.socket.destroy();
    expect(child.exitCode, log).toBe(0);
  });

  const order = (...lines: string[]) => void child.stdin.write(`${lines.join('\n')}\n`);
  const drained = async (route: number) => until(`drained ${route}`, () => output.includes(`drained ${route}\n`));
  const drains = () => output.match(/\d+/g)?.map(Number);
  const session = async (key: string, at: PlayedServer = one) => {
    const client = new Peer(connect(socket)).send(login);
    onTestFinished(() => void client.socket.destroy());
    const keyData = Buffer.concat([Buffer.from('K\0\0\0\x0c'), Buffer.from(key, 'hex')]);
    const server = (await (await at.next()).gets(login)).send(keyData);
    return { client: await client.gets(keyData), server };
  };
  order(`lead ${one.host}`);
  await drained(1);
  return { one, two, bouncer, order, drained, drains, session };
}

describe('a hold', () => {
  it('dismisses the kept connections, also those that become kept later, and waits until they have ended', async () => {
    const { bouncer, order, drained, drains, session } = await scene();
    const sessions = [await session(first), await session(second)];
    order(`kept ${first}`, 'hold');
    await bouncer.gets(`leave ${first}\n`);
    order(`kept ${second}`);
    await bouncer.gets(`leave ${second}\n`);
    for (const { client, server } of sessions) {
      expect(drains()).toEqual([1]);
      client.socket.end();
      await server.ends();
    }
    await drained(2);
  });

  it('takes its orders back when it ends, with or without a target, and when a connection is shared again', async () => {
    const { one, bouncer, order, session } = await scene();
    await session(first);
    order(`kept ${first}`);
    for (const end of [`lead ${one.host}`, 'lead', `shared ${first}`]) {
      order('hold', end);
      await bouncer.gets(`leave ${first}\nstay ${first}\n`);
    }
  });
});

describe('a kept connection', () => {
  it('is neither dismissed nor waited for while there is no target', async () => {
    const { bouncer, order, drained, session } = await scene();
    await session(first);
    order(`kept ${first}`, 'lead');
    await drained(2);
    order('outdate');
    await bouncer.gets(`outdated ${first}\n`);
  });

  it('is dismissed while only other servers are targets', async () => {
    const { one, two, bouncer, order, session } = await scene();
    await session(first);
    order(`kept ${first}`, `lead ${two.host}`);
    await bouncer.gets(`leave ${first}\n`);
    await session(second, two);
    order(`kept ${second}`, `lead ${one.host} ${two.host}`);
    await bouncer.gets(`stay ${first}\n`);
    order(`lead ${one.host}`);
    await bouncer.gets(`leave ${second}\n`);
  });

  it('is outdated and not waited for, also if it becomes kept later', async () => {
    const { bouncer, order, drained, drains, session } = await scene();
    await session(first);
    await session(second);
    order(`kept ${first}`, 'outdate');
    await bouncer.gets(`outdated ${first}\n`);
    expect(drains()).toEqual([1]);
    order(`kept ${second}`);
    await bouncer.gets(`outdated ${second}\n`);
    await drained(2);
  });

  it('is forgotten when it ends, even if PgBouncer reports it only then', async () => {
    const { bouncer, order, session } = await scene();
    const { client, server } = await session(first);
    await session(second);
    server.socket.end();
    await client.ends();
    order(`kept ${first}`, `kept ${second}`, 'hold');
    await bouncer.gets(`leave ${second}\n`);
  });
});

it('loses no order and serves its connections while PgBouncer does not read', async () => {
  const { bouncer, order, drained, session } = await scene();
  const { client, server } = await session(first);
  // far more than the pipe and the reader's buffer hold
  const rounds = 10_000;
  bouncer.socket.pause();
  order(`kept ${first}`, ...Array<string>(rounds).fill('hold\nlead'));
  await drained(1 + 2 * rounds);
  client.send('query');
  await server.gets('query');
  bouncer.socket.resume();
  await bouncer.gets(`leave ${first}\nstay ${first}\n`.repeat(rounds));
});
