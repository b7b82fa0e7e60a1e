import { expect, it } from 'vitest';
import { nodeErrorIn } from '../../../../scripts/access/node-error.js';

it('is the last error of pgraft-node alone', () => {
  expect(nodeErrorIn(['pgraft-node: first', 'noise', 'pgraft-node: the disk is full'])).toBe('the disk is full');
  expect(nodeErrorIn(['docker: no such image'])).toBeUndefined();
});

it.each(['see the lines before', 'see its error in the line before'])('has the lines to which "%s" points', (words) => {
  const error = `pgraft-node: the restored data is damaged; ${words}`;
  expect(nodeErrorIn(['btree index "orders_pkey":', 'item order invariant violated', error])).toBe(
    'the restored data is damaged. The last output was:\n  btree index "orders_pkey":\n  item order invariant violated',
  );
  expect(nodeErrorIn([error])).toBe('the restored data is damaged');
});
