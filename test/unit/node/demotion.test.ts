import { afterEach, beforeEach, expect, it } from 'vitest';
import { NodeShell, volume } from './node-shell.js';

const segment = '000000020000000000000003';

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
  node.wholeNode();
  node.write(`${volume}/17/main/pg_wal/00000002.history`, '1\t0/2000000\tno recovery target specified\n');
  node.write(`${volume}/17/main/pg_wal/${segment}`, 'WAL');
});
afterEach(() => {
  node.dispose();
});

/** PostgreSQL runs until it gets a signal. */
function archiveWhileRunning() {
  return node.call(`mkdir -p "\${store_file%/*}"; echo '[global]' >"$store_file"
    set_phase running
    signal_postmaster() { echo stopped >&2; set_phase waiting; }
    push_last_wal() { echo "pushed $1"; }
    command_demotion archive 2 0/3000000 0/3000100`);
}

it('a server that was demoted during a restart archives its WAL once PostgreSQL has stopped', () => {
  node.write(`${volume}/cluster/demoted`, 'west\n');
  expect(archiveWhileRunning()).toEqual({ status: 0, stdout: '2\n', stderr: `stopped\npushed ${segment}\n` });
});

it('a server that is not demoted keeps running, and archives nothing', () => {
  const { status, stderr } = archiveWhileRunning();
  expect([status, stderr]).toEqual([1, expect.stringContaining('this server is not demoted')]);
  expect(stderr).not.toMatch(/stopped|pushed/);
});
