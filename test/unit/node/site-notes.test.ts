import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { readFollowFacts } from '../../../scripts/access/follow-facts.js';
import { NodeShell, volume } from './node-shell.js';
import { archive, PlayedStore, storeLines } from './played-store.js';

let node: NodeShell;
let store: PlayedStore;
beforeEach(() => {
  node = new NodeShell();
  store = new PlayedStore(node);
});
afterEach(() => {
  node.dispose();
});

const facts = () => readFollowFacts(store.follower());
const isFollowing = () => store.follower('metrics').includes('\npgraft_standby_cluster_following 1\n');

describe('a source', () => {
  beforeEach(() => {
    store.use();
  });

  it.each([
    ['another archive', storeLines({ name: 'east-2', encryption: 'next' }), 'replaced east-2\n'],
    ['no backups', '', 'off\n'],
    ['other keys of the store', `${storeLines()}repo1-s3-key=next\n`, undefined],
  ])('that gets %s leaves a note only if its archive ends', (_, settings, note) => {
    expect(node.command(['backup-settings'], settings).status).toBe(0);
    expect(store.get('ended')).toBe(note);
  });

  it('notes its destroy', () => {
    expect(node.command(['end-archive', 'destroyed']).status).toBe(0);
    expect(store.get('ended')).toBe('destroyed\n');
  });

  it('leaves its archive although the store takes no note', () => {
    store.fail();
    expect(node.command(['backup-settings']).status).toBe(0);
    expect(node.has(`${volume}/cluster/backup.d/store.conf`)).toBe(false);
  });

  it.each([
    ['t', true],
    ['f', false],
  ])('gives a sign of life only as a writable primary: %s', (answer, gives) => {
    node.call(`try_local_query() { echo ${answer}; }; show_life`);
    expect(store.get('alive') !== undefined).toBe(gives);
  });
});

describe("a standby cluster's server", () => {
  it('takes a source of an older image, which leaves no file, for neither dead nor alive', () => {
    expect(Object.keys(facts() ?? {})).not.toEqual(expect.arrayContaining(['silence']));
    expect(isFollowing()).toBe(true);
  });

  it.each([
    [100, true],
    [700, false],
  ])('tells that the last sign of life is %i s old', (age, follows) => {
    store.put('alive', '\n', age);
    expect(facts()?.silence).toBeGreaterThanOrEqual(age);
    expect(isFollowing()).toBe(follows);
  });

  it.each([
    ['ended', 'replaced east-2\n', 'replaced', 'east-2'],
    ['ended', 'off\n', 'off', undefined],
    ['ended', 'off\nfollow_lag=0\u001b[2J', 'unknown', undefined],
    ['demoted', 'north\n', 'demoted', 'north'],
  ])('reads .%s with %j, which is no problem that a promotion would refuse', (kind, text, ended, successor) => {
    store.put(kind, text);
    const read = facts();
    expect([read?.ended, read?.successor, read?.problem]).toEqual([ended, successor, undefined]);
    expect(isFollowing()).toBe(false);
  });

  it('forgets a demotion that was undone, and a note that the source has outlived', () => {
    store.put('demoted', 'north\n');
    expect(facts()?.ended).toBe('demoted');
    store.put('demoted', '\n');
    store.put('ended', 'destroyed\n', 200);
    store.put('alive', '\n', 150);
    expect(facts()?.ended).toBe('destroyed');
    store.put('alive', '\n');
    expect(facts()?.ended).toBeUndefined();
  });

  it('keeps what it has read while the store is away', () => {
    store.put('ended', 'off\n');
    facts();
    store.fail();
    expect(facts()?.ended).toBe('off');
  });

  it('takes no source for silent while it cannot read the store itself', () => {
    store.put('alive', '\n', 700);
    facts();
    store.fail();
    node.write('var/run/postgresql/follow/obstacle', 'the archive cannot be read\n');
    const read = facts();
    expect([read?.code, read?.silence]).toEqual(['store-unread', undefined]);
  });

  it('heeds no note of another archive', () => {
    node.write(`bucket/x${archive.name}.ended`, 'off\n');
    expect(facts()?.ended).toBeUndefined();
  });
});
