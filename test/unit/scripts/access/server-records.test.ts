import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import {
  readServerRecords,
  RecordsUnansweredError,
  spreadServerRecords,
  updateServerRecord,
  writeServerRecord,
} from '../../../../scripts/access/server-records.js';
import { machinesIn, type States } from '../fake-machines.js';
import { FakeVolumes, type Condition } from '../fake-volumes.js';

const prefix = 'records';
const note = { name: 'note', schema: z.string() };
const other = { name: 'other-note', schema: z.string() };
let servers: FakeVolumes;

beforeEach(() => {
  servers = new FakeVolumes(prefix).add([1, 2, 3]);
});
afterEach(() => {
  vi.restoreAllMocks();
  servers.close();
});

const write = async (value: string, kind = note) => writeServerRecord(prefix, servers.docker, kind, value);
const read = async (kind = note) => (await readServerRecords(prefix, servers.docker)).get(kind);
const spread = async () => spreadServerRecords(prefix, servers.docker);
const fileOf = (id: number) => servers.path(id, 'cluster/records/note.json');

/** The servers that are not named run. */
function set(conditions: Readonly<Record<number, Condition>>): void {
  for (const id of servers.conditions.keys()) servers.conditions.set(id, conditions[id] ?? 'running');
  servers.calls.length = 0;
}

describe('a record', () => {
  it('is one private line in each volume, whatever its text, and is read with one command a server', async () => {
    const text = `ü '$HOME" \\n\n%s`;
    await write(text);
    await write('second', other);
    expect(JSON.parse(readFileSync(fileOf(3), 'utf8'))).toEqual({
      name: 'note',
      revision: expect.any(Number) as number,
      value: text,
    });
    expect(statSync(fileOf(3)).mode & 0o777).toBe(0o600);
    set({});
    const records = await readServerRecords(prefix, servers.docker);
    expect([records.get(note), records.get(other), records.hasServers]).toEqual([text, 'second', true]);
    expect(servers.calls).toEqual(['exec 1', 'exec 2', 'exec 3']);
  });

  it('is read without waiting for a silent server, once a majority has answered', async () => {
    await write('known');
    set({ 2: 'silent' });
    expect(await read()).toBe('known');
    expect(servers.calls).toEqual(['exec 1', 'exec 2', 'exec 3']);
  });

  it('is read from a volume with any image of the servers, as on a machine whose image was loaded by hand', async () => {
    await write('known');
    set({ 1: 'stopped', 2: 'stopped', 3: 'stopped' });
    servers.images = [];
    await expect(read()).rejects.toThrow('its engine has no image of the servers');
    servers.images = ['postgres-pgraft:17-0123456789ab'];
    expect(await read()).toBe('known');
  });

  it('is not sent to a server that has it', async () => {
    await write('same');
    set({});
    await write('same');
    expect(servers.calls).toHaveLength(3);
  });

  it('is updated from its newest value', async () => {
    const append = async () =>
      updateServerRecord(prefix, servers.docker, note, async (before = '') => Promise.resolve(`${before}x`));
    await append();
    await append();
    expect(await read()).toBe('xx');
  });

  it('is newer than the one before it, also from a machine whose clock is behind', async () => {
    await write('old');
    vi.spyOn(Date, 'now').mockReturnValue(1_000);
    set({ 3: 'broken' });
    await write('new');
    set({});
    expect(await read()).toBe('new');
  });

  it('of another form is refused without being shown', async () => {
    await write('secret');
    const records = await readServerRecords(prefix, servers.docker);
    expect(() => records.get({ name: 'note', schema: z.int() })).toThrow(
      /^(?!.*secret).*has a format that this version of pgraft-cluster cannot read/,
    );
  });

  it('stays as it was when its input is cut off', async () => {
    await write('old');
    set({ 1: 'cut', 2: 'cut', 3: 'cut' });
    await expect(write('new')).rejects.toThrow(/cannot be written on a majority.*note\.json was not written/);
    expect(await read()).toBe('old');
    expect(readdirSync(servers.path(1, 'cluster/records'))).toEqual(['note.json']);
  });

  it('replaces a damaged copy', async () => {
    await write('whole');
    writeFileSync(fileOf(2), '{"name":"note","revision":9');
    expect(await read()).toBe('whole');
    await spread();
    expect(readFileSync(fileOf(2), 'utf8')).toBe(readFileSync(fileOf(1), 'utf8'));
  });
});

describe('servers that are down', () => {
  it('are written and read in temporary containers, and a hung one is waited for once', async () => {
    set({ 1: 'stopped', 2: 'stopped', 3: 'hung' });
    await write('kept');
    expect(servers.calls.filter((call) => call.startsWith('exec'))).toEqual(['exec 3']);
    expect(await read()).toBe('kept');
  });

  it('cost a read no temporary container while a majority runs', async () => {
    await write('kept');
    set({ 3: 'stopped' });
    expect(await read()).toBe('kept');
    expect(servers.calls).toEqual(['exec 1', 'exec 2']);
  });

  it.each(['broken', 'dying'] as const)('may be any minority that is %s, but no majority', async (condition) => {
    await write('old');
    set({ 1: condition });
    await write('new');
    set({ 2: condition });
    expect(await read()).toBe('new');
    set({ 2: condition, 3: condition });
    await expect(read()).rejects.toThrow(RecordsUnansweredError);
    await expect(write('newer')).rejects.toThrow(RecordsUnansweredError);
  });

  it('count on a silent machine, and not on one that is marked lost', async () => {
    await write('kept');
    for (const id of [2, 3]) servers.conditions.delete(id);
    const readOn = async (states: States) => {
      const machines = machinesIn(states).map((one) => (one.id === 1 ? one : { ...one, problem: 'it is silent' }));
      const objects = async () => ({ ...(await servers.docker.objects(prefix)), machines });
      return (await readServerRecords(prefix, { ...servers.docker, objects })).get(note);
    };
    await expect(readOn({ 1: 'active', 2: 'active', 3: 'leaving' })).rejects.toThrow('it is silent');
    expect(await readOn({ 1: 'active', 2: 'lost', 3: 'lost' })).toBe('kept');
  });
});

describe('a volume without records', () => {
  it('does not confirm an old copy after it was emptied', async () => {
    await write('old');
    set({ 3: 'broken' });
    await write('new');
    servers.add([1]);
    set({ 2: 'broken' });
    await expect(read()).rejects.toThrow('records-primary-data has none yet');
    set({});
    expect(await read()).toBe('new');
  });

  it('does not outvote the old server when the cluster grows', async () => {
    await write('kept');
    servers.add([2, 3], { configured: false });
    set({ 1: 'stopped' });
    expect(await read()).toBe('kept');
    set({ 1: 'broken' });
    await expect(read()).rejects.toThrow(RecordsUnansweredError);
  });

  it.each([
    ['a spread', spread],
    ['the write of another record', async () => write('second', other)],
  ])('has all of them after %s, so that the old ones may go', async (_, fill) => {
    await write('kept');
    servers.add([4], { configured: false });
    await fill();
    for (const id of [1, 2, 3]) servers.conditions.delete(id);
    expect(await read()).toBe('kept');
  });

  it('is an answer in a cluster of a release, also beside a server that is down', async () => {
    set({ 3: 'broken' });
    expect(await read()).toBeUndefined();
    await write('first');
    expect(await read()).toBe('first');
  });
});

it('a cluster without volumes has no records, and takes none', async () => {
  servers.conditions.clear();
  expect((await readServerRecords(prefix, servers.docker)).hasServers).toBe(false);
  await spread();
  await expect(write('lost')).rejects.toThrow('it has no server');
});
