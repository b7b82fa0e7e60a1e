import { randomBytes } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { NodeShell, volume } from './node-shell.js';

const promotion = `${volume}/cluster/follow/promotion`;
const seed = gzipSync(randomBytes(1024 * 1024)).toString('base64');

let node: NodeShell;
beforeEach(() => {
  node = new NodeShell();
  node.write(`${promotion}/target`, '0/500100 -\n');
  node.write(`${promotion}/ended`, '1 0/500100\n');
});
afterEach(() => {
  node.dispose();
});

function join(encoded: string) {
  node.write('input', `0123abcd\ntoken\nprimary=primary:7001\nseed ${encoded}`);
  return node.call('promotion_join <"$PGRAFT_ROOT/input"', [], { LANG: 'C.UTF-8' });
}

it('a server that joins a promoted group takes a seed of a megabyte', () => {
  expect(join(seed)).toMatchObject({ status: 0, stderr: '' });
  expect(node.read(`${promotion}/join`).endsWith(`\nseed ${seed}\n`)).toBe(true);
});

it.each([0, 400])('a seed that is cut after %i characters is refused', (length) => {
  const { status, stderr } = join(seed.slice(0, length));
  expect([status, stderr]).toEqual([1, expect.stringContaining('have arrived incomplete or damaged')]);
  expect(node.has(`${promotion}/join`)).toBe(false);
});
