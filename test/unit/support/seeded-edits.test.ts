/** The seeded test of the review is worth only what it deals and what it notices. */
import { describe, expect, it } from 'vitest';
import { emptyCatalog } from '../../cluster/review/catalog.js';
import { mismatches, type Trial } from '../../cluster/review/compare.js';
import { dealEdits, edits, type Design } from '../../cluster/review/edits.js';
import type { Seen } from '../../cluster/review/observe.js';
import { deployed, plannedFrom } from '../scripts/plan/worlds.js';

describe('78 edits', () => {
  it('have every kind and some pairs, in an order that follows from the seed', () => {
    const dealt = (seed: number) => dealEdits(seed, 78, { builds: true });
    expect(dealt(1)).toHaveLength(78);
    expect(new Set(dealt(1).flat())).toEqual(new Set(Object.keys(edits)));
    expect(dealt(1).filter(({ length }) => length === 2).length).toBeGreaterThanOrEqual(8);
    expect(dealt(1)).toEqual(dealt(1));
    expect(dealt(1)).not.toEqual(dealt(2));
  });
});

describe('a review that calls a reload Safe', () => {
  const names = ['primary', 'replica1', 'replica2'].map((name) => `pgraft-${name}`);
  const seen: Seen = {
    containers: new Map(names.map((name) => [name, { id: name, runningSince: 'noon' }])),
    volumes: new Map(names.map((name) => [`${name}-data`, 'noon'])),
    ...{ primary: 'pgraft-primary', promotion: undefined, voters: 3, hasRows: true },
    catalog: { ...emptyCatalog, databases: ['shop'] },
  };
  const props = { prefix: 'pgraft', nodes: 3, postgresPort: 5432, raftPort: 7001, protectData: true };
  const from: Design = { stack: 'platform', id: 'db', props };
  const postgresSettings = { work_mem: '8MB' };
  const to = { ...from, props: { ...props, postgresSettings } };
  const found = (more: Partial<Trial>, after: Partial<Seen> = {}) =>
    mismatches({
      ...{ from, to, isUnsettled: false, mustBeRefused: false, reviewStatus: 2, succeeded: true },
      reviews: [plannedFrom({ ...deployed, postgresSettings })],
      courses: [{ prefix: 'pgraft', before: seen, after: { ...seen, ...after }, events: [] }],
      ...more,
    }).join('\n');

  it('is right if nothing else happens', () => {
    expect(found({})).toBe('');
  });

  it('is wrong if the deploy fails, replaces a server, loses data or weakens the cluster', () => {
    expect(found({ succeeded: false })).toContain('the deploy failed');
    const containers = new Map([...seen.containers, ['pgraft-replica1', { id: 'new', runningSince: 'one' }]]);
    expect(found({}, { containers })).toContain('pgraft-replica1: planned "none"');
    expect(found({}, { hasRows: false })).toContain('THE ROWS ARE GONE');
    expect(found({}, { catalog: emptyCatalog })).toMatch(/A DATABASE IS GONE[^]*not foreseen: drops database shop/);
    expect(found({}, { volumes: new Map() })).toContain('A PROTECTED CLUSTER LOST DATA');
    expect(found({ to: { ...to, props: { ...to.props, protectData: false } } })).toContain('it weakens');
  });
});
