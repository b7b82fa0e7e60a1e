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

it.each([
  ['', ['pgraft_replication', 'postgres', 'app']],
  ['touch "$keep_passwords_file"', ['pgraft_replication']],
])('gives restored data new passwords, unless it is to keep them: %s', (keep, roles) => {
  node.configure();
  node.program('postgres', 'cat >"$PGRAFT_ROOT/statements"');
  expect(node.call(`${keep}\nset_new_passwords`).status).toBe(0);
  expect([...node.read('statements').matchAll(/ALTER ROLE (\w+)/g)].map(([, role]) => role)).toEqual(roles);
});
