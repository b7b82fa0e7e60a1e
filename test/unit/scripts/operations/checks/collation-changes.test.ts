import { expect, it } from 'vitest';
import { collationWarnings } from '../../../../../scripts/operations/checks/collation-changes.js';

const before = 'libc6 2.41-12\nlibc6-dev 2.41-12\nlibicu76 76.1-4\n';

it.each([
  ['libc6 2.41-12+deb13u2\nlibicu76 76.1-4+deb13u1\n', []],
  ['libc6 2.42-1\nlibicu76 76.1-4\n', ['glibc 2.42 and the servers have 2.41']],
  ['libc6 2.41-12\nlibicu78 78.1-1\n', ['ICU 78.1 and the servers have 76.1']],
])('only another upstream version is warned of: %j', (after, expected) => {
  expect(collationWarnings(before, after)).toEqual(expected.map((text): unknown => expect.stringContaining(text)));
});
