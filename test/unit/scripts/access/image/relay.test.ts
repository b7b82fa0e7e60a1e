/** The commands are real processes of this machine. */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import type { Docker } from '../../../../../scripts/access/docker.js';
import { relay } from '../../../../../scripts/access/image/relay.js';
import { eventually } from '../../../../support/eventually.js';

/** The scripts have the name of their server in $SERVER. */
function begin(send: string, receive: string, end = new AbortController().signal) {
  const children: ReturnType<typeof spawn>[] = [];
  const exec = ([, , SERVER, program = '', ...args]: readonly string[]) => {
    children.push(spawn(program, args, { env: { ...process.env, SERVER } }));
    return children.at(-1);
  };
  const docker = { engineOf: () => ({ spawn: exec }) } as unknown as Docker;
  const commands = { send: ['sh', '-c', send], receive: ['sh', '-c', receive] };
  const done = relay({ source: 'one', targets: ['two', 'three'], ...commands, end }, docker);
  const ended = async () =>
    eventually(
      'the commands to end',
      () => children.every((one) => (one.exitCode ?? one.signalCode) !== null),
      Boolean,
      10_000,
    );
  return { done, children, ended };
}

it.each([0, 5, 3_000_001])('gives each target exactly the %i bytes', async (bytes) => {
  const { done, ended } = begin(`head -c ${bytes} /dev/zero`, 'sha256sum');
  const sum = `${createHash('sha256').update(Buffer.alloc(bytes)).digest('hex')}  -`;
  await expect(done).resolves.toEqual([sum, sum]);
  await ended();
});

it('reads no further than the slowest target, and can be ended then', async () => {
  const stop = new AbortController();
  const { done, children, ended } = begin(
    'cat /dev/zero',
    '[ $SERVER = two ] && exec cat >/dev/null; exec sleep 60',
    stop.signal,
  );
  const [source, , slow] = children;
  const isFull = () => (source?.stdout?.readableLength ?? 0) >= (source?.stdout?.readableHighWaterMark ?? 1);
  await eventually('the source to be held up', () => isFull() && slow?.stdin?.writableNeedDrain, Boolean, 10_000);
  expect(slow?.stdin?.writableLength).toBeLessThan(1e6);
  stop.abort();
  await expect(done).rejects.toThrow('the connection to it has ended');
  await ended();
});

it.each([
  ['the source fails after some output', 'echo some; echo "pgraft-node: no file" >&2; exit 1', 'cat', 'one: no file'],
  ['the source is killed', 'echo some; kill $PPID', 'cat', 'one: the connection to it has ended'],
  ['a target fails', 'cat /dev/zero', '[ $SERVER = two ] && exec cat >/dev/null; echo full >&2; exit 2', 'three: full'],
])('fails when %s', async (_, send, receive, cause) => {
  const { done, ended } = begin(send, receive);
  await expect(done).rejects.toThrow(cause);
  await ended();
});
