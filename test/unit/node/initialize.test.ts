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

it('takes the data of a copy only after finish-copy, which replaces the access rules of its backup', () => {
  node.configure();
  for (const program of ['initdb', 'pg_ctl']) node.program(program, 'true');
  node.call('mkdir -p "$restored_dir"; echo old >"$restored_dir/pgraft_access"; touch "$unfinished_copy_file"');
  const refusal = 'the restore of this copy was interrupted';
  expect(node.command(['initialize']).stderr).toContain(refusal);
  const rule = 'hba=host all,replication all all reject\n';
  expect(node.command(['finish-copy', 'new-passwords'], rule).stderr).toContain('the access rules are not whole');
  expect(node.command(['initialize']).stderr).toContain(refusal);
  expect(node.command(['finish-copy', 'new-passwords'], `${rule}end\n`).status).toBe(0);
  expect(node.call('intact_access "$restored_dir/pgraft_access"').stdout).toBe(`${rule}end\n`);
  expect(node.has(`${volume}/cluster/keep_passwords`)).toBe(false);
  expect(node.command(['initialize']).status).toBe(0);
});
