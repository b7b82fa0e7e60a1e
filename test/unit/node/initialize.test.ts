import { afterEach, beforeEach, expect, it } from 'vitest';
import { NodeShell, volume } from './node-shell.js';

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
});
afterEach(() => {
  node.dispose();
});

it('changes restored data with fsync, because a retry after a power cut has no other copy', () => {
  node.configure();
  node.program('initdb', 'true');
  node.program('postgres', 'echo "$@" >>"$PGRAFT_ROOT/started"; cat >/dev/null');
  const { status, stderr } = node.call('mkdir -p "$restored_dir"; initialize_data');
  expect(status, stderr).toBe(0);
  expect(node.has(`${volume}/17/main/pgraft.incarnation`)).toBe(true);
  expect(node.read('started')).toContain(' -c fsync=on ');
  expect(node.read('started')).not.toMatch(/ -F |fsync=off/);
});
