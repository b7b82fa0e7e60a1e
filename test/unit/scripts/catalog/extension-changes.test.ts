import { expect, it } from 'vitest';
import { nothingExists } from '../../../../scripts/catalog/existing.js';
import { extensionChanges, extensionObstacles } from '../../../../scripts/catalog/extension-changes.js';

it('creates an extension before those that require it, also through one that is not declared', () => {
  const offers = Object.entries({ a: ['between'], between: ['z'], z: [] }).map(([name, requires]) => ({
    ...{ name, requires },
    ...{ version: '1', isDefault: true, schema: null },
  }));
  const declared = { name: 'shop', owner: 'shop', extensions: ['a', { name: 'z', schema: 'own' }] };
  expect(extensionChanges(declared, { ...nothingExists, offers }).map(({ extension }) => extension)).toEqual([
    'z',
    'a',
  ]);
});

it('does not refuse a version that the next image may bring', () => {
  const installed = { name: 'x', schema: 'public', version: '1', reachable: ['1'], refusedMoves: [], isShared: true };
  const existing = { ...nothingExists, extensions: new Map([['shop', [installed]]]) };
  const declared = { name: 'shop', owner: 'shop', extensions: [{ name: 'x', version: '2' }] };
  expect(extensionObstacles(declared, { ...existing, offers: [] })).toHaveLength(1);
  expect(extensionObstacles(declared, existing)).toEqual([]);
});
