import { expect, it, onTestFinished } from 'vitest';
import { NodeShell } from './node-shell.js';

/** A line of /proc/net/tcp, whose peer has port 50000. */
function connection({ port = '1538', peer = '0700000A', state = '01', retransmissions = '00000007' }) {
  return `0: 0100000A:${port} ${peer}:C350 ${state} 00000040:00000000 01:00000B00 ${retransmissions} 999 0 1`;
}

it.each([
  [{}, '0A000007:C350'],
  [{ retransmissions: '0000000A' }, '0A000007:C350'],
  [{ peer: 'B80D0120000000000000000007000000' }, '20010DB8000000000000000000000007:C350'],
  [{ retransmissions: '00000006' }, ''],
  [{ port: '1B59' }, ''],
  [{ state: '04' }, ''],
])('the dead client of a connection with %j is %j', (given, expected) => {
  const node = new NodeShell();
  onTestFinished(() => {
    node.dispose();
  });
  expect(node.call('dead_clients <<<"$1"', [connection(given)]).stdout.trim()).toBe(expected);
});
