/** A volume in which another major version of PostgreSQL has its data. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { NodeShell, volume } from './node-shell.js';

let node: NodeShell;

beforeEach(() => {
  node = new NodeShell();
  node.provision();
});
afterEach(() => {
  node.dispose();
});

it.each(['main', 'main.copy', 'main.restored'])('is refused and counts as data, with only 18/%s', (directory) => {
  node.write(`${volume}/18/${directory}/PG_VERSION`, '18\n');
  expect(node.call('refusal').stdout).toContain('data of PostgreSQL 18, which PostgreSQL 17 cannot read');
  expect(node.state()).toMatchObject({ data: 'present' });
  expect(node.command(['clone', 'other', '5432'])).toMatchObject({ status: 1 });
  expect(node.has(`${volume}/cluster/request`)).toBe(false);
});

it("is refused beside the server's own data too, which may share its files", () => {
  node.wholeNode();
  node.write(`${volume}/18/main/PG_VERSION`, '18\n');
  expect(node.call('refusal').stdout).toContain('data of PostgreSQL 18');
});

it('is not refused for an upgrade that is only prepared', () => {
  node.wholeNode();
  node.write(`${volume}/18/upgrade/main/PG_VERSION`, '18\n');
  expect(node.call('refusal')).toMatchObject({ status: 0, stdout: '' });
});
