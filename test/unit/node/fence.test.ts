import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { readFollowFacts } from '../../../scripts/access/follow-facts.js';
import { partCommands } from '../../../scripts/access/image/volume-reading.js';
import { fenceText } from '../../../scripts/operations/sites/fence.js';
import { NodeShell, volume } from './node-shell.js';
import { archive, PlayedStore } from './played-store.js';

const mark = `${volume}/cluster/demoted`;
const id = 'a'.repeat(32);
const fence = fenceText(archive, 'west', id);

let node: NodeShell;
let store: PlayedStore;
beforeEach(() => {
  node = new NodeShell();
  node.wholeNode();
  store = new PlayedStore(node);
  store.use();
});
afterEach(() => {
  node.dispose();
});

/** PostgreSQL runs until it gets a signal. @returns whether it got one */
function heed(): boolean {
  const { status, stdout } = node.call(`set_phase running
    signal_postmaster() { is_demoted && echo stopped; set_phase waiting; }
    heed_fence 30`);
  expect(status).toBe(0);
  return stdout === 'stopped\n';
}

describe('a server (R50)', () => {
  it('marks its volume, and then stops, for the fence of its archive', () => {
    store.put('fenced', fence);
    expect(heed()).toBe(true);
    expect(node.state()).toMatchObject({ site: 'demoted', fenced_by: 'west' });
    const marks = node.call('sh -c "$1" sh "$cluster_dir/records"', [partCommands().records[2] ?? '']);
    expect(marks.stdout).toBe('demoted\nfenced\n');
  });

  it.each([
    ['none', undefined],
    ['one that was taken back', '\n'],
    ['one of another key', fenceText({ ...archive, encryption: 'guessed' }, 'west', id)],
    ['one for another archive', fenceText({ ...archive, name: 'east-20250101-000000' }, 'west', id)],
    ['one with another cluster', fence.replace('west', 'north')],
    ['one with another id', fence.replace(id, 'b'.repeat(32))],
    ['one without a proof', `west ${id}\n`],
  ])('serves on with %s', (_, text) => {
    if (text !== undefined) store.put('fenced', text);
    expect([heed(), node.has(mark)]).toEqual([false, false]);
  });

  it('takes no mark once it follows another cluster, which would hold it after its promotion', () => {
    store.put('fenced', fence);
    node.before('pgbackrest', `cd "$PGRAFT_ROOT/${volume}/cluster" && mkdir follow && touch follow/source`);
    expect([heed(), node.has(mark)]).toEqual([false, false]);
  });

  it('is not stopped again by a fence that it has lifted, but by a new one', () => {
    store.put('fenced', fence);
    heed();
    expect(node.command(['fence', 'lift']).status).toBe(0);
    expect([heed(), node.has(mark)]).toEqual([false, false]);
    store.put('fenced', fenceText(archive, 'west', 'b'.repeat(32)));
    expect(heed()).toBe(true);
  });

  it('keeps the mark of a planned demotion through a fence and its lifting', () => {
    node.write(mark, 'north\n');
    store.put('fenced', fence);
    heed();
    node.command(['fence', 'lift']);
    expect(node.read(mark)).toBe('north\n');
  });

  it('starts although the store never answers', () => {
    node.program('timeout', `echo "$2" >"$PGRAFT_ROOT/seconds"; exec /usr/bin/timeout "$1" 0.1 "\${@:3}"`);
    node.program('pgbackrest', 'exec sleep 600');
    const { status, stderr } = node.call('heed_fence_at_start');
    expect([status, stderr]).toEqual([0, expect.stringContaining('the server starts, and keeps asking')]);
    expect([node.read('seconds'), node.has(mark)]).toEqual(['5\n', false]);
  });

  it('runs no program on data that is not fenced', () => {
    const { status, stderr } = node.command(['fence', 'run', 'true']);
    expect([status, stderr]).toEqual([1, expect.stringContaining('is not fenced')]);
  });
});

it.each([
  [fence, ['fenced', 'west']],
  [fenceText({ ...archive, encryption: 'guessed' }, 'west', id), [undefined, undefined]],
])('another standby cluster of that archive believes only a true fence: %#', (text, expected) => {
  store.put('fenced', text);
  const facts = readFollowFacts(store.follower());
  expect([facts?.ended, facts?.successor]).toEqual(expected);
});
