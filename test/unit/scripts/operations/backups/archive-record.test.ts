import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { hookCluster } from '../../../../../cluster/container-definition.js';
import { parseSettings } from '../../../../../cluster/settings/sources.js';
import { RecordsUnansweredError } from '../../../../../scripts/access/server-records.js';
import {
  archiveOf,
  archivesPath,
  openArchive,
  readArchives,
  writeArchives,
  type Archive,
} from '../../../../../scripts/state/archives.js';
import { pullArchives } from '../../../../../scripts/operations/backups/archive-record.js';
import {
  backupLines,
  prepareBackupsForRecovery,
  sendBackupSettings,
} from '../../../../../scripts/operations/backups/backup-settings.js';
import { chooseArchive } from '../../../../../scripts/operations/backups/restore.js';
import { hasNewBucket } from '../../../../../scripts/operations/checks/trial.js';
import type { RecoverPlan } from '../../../../../scripts/operations/recovery/recover-plan.js';
import { FakeVolumes } from '../../fake-volumes.js';
import { silentReport } from '../../fakes.js';

const prefix = 'keys';
const s3 = { bucket: 'backups', endpoint: 'store.example.org', region: 'here', path: '/' };
const defaults = { schedule: '02:00', days: 14, waiting: 3072 };
const declared = (backup: unknown, more = {}) =>
  hookCluster(parseSettings({ context: { prefix, backup, ...more } }), 'image');

let home: string;
let servers: FakeVolumes;
/** The backup settings of each server. */
let sent: Map<number, string>;

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'pgraft-keys-'));
  vi.stubEnv('PGRAFT_HOME', home);
  useKeys('');
  vi.useFakeTimers({ toFake: ['Date'], now: new Date('2026-12-01') });
  sent = new Map();
  servers = new FakeVolumes(prefix).add([1, 2, 3]);
  servers.node = (id, [command], input) => {
    if (command === 'backup-settings') sent.set(id, input);
    if (command === 'try-backups' && input.includes('key-secret=wrong'))
      return { exitCode: 1, stderr: 'pgraft-node: the store refuses access' };
    if (command !== 'secret') return {};
    return sent.get(id) ? { stdout: sent.get(id) ?? '' } : { exitCode: 1, stderr: 'this node has no backup settings' };
  };
});
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllEnvs();
  servers.close();
  rmSync(home, { recursive: true });
});

function useKeys(secret: string): void {
  vi.stubEnv('PGRAFT_S3_KEY', secret && 'id').stubEnv('PGRAFT_S3_SECRET', secret);
}

/** A day later each time, because an archive is named by its time. */
async function deploy(backup: unknown, more = {}): Promise<void> {
  vi.setSystemTime(Date.now() + 86_400_000);
  await sendBackupSettings(declared(backup, more), { docker: servers.docker, report: silentReport() });
}

/** @param archives those of its backups.json. @default - it has none */
function checkOut(archives?: readonly Archive[]): void {
  rmSync(archivesPath(prefix), { force: true });
  if (archives !== undefined) writeArchives(prefix, archives);
}

async function pulled(archives?: readonly Archive[]): Promise<readonly Archive[]> {
  checkOut(archives);
  await pullArchives({ prefix, docker: servers.docker });
  return readArchives(prefix);
}

const inUse = () => archiveOf(sent.get(1) ?? '');
const keysOf = (archives: readonly (Archive | undefined)[]) => archives.map((one) => one?.encryption);

/** As a release leaves it: the servers have their settings, and no record. */
function released(archive: Archive): void {
  for (const id of [1, 2, 3]) sent.set(id, backupLines(archive, defaults).join('\n'));
}

describe('the archives of a cluster', () => {
  it('are the same with a missing backups.json, and with that of any earlier deploy', async () => {
    const copies: (readonly Archive[])[] = [];
    const used: (Archive | undefined)[] = [];
    useKeys('first');
    for (const backup of [true, false, true, { s3 }, false]) {
      checkOut(copies.at(-2));
      await deploy(backup, { packages: ['less'] });
      copies.push(readArchives(prefix));
      if (backup !== false) used.push(inUse());
    }
    const current = readArchives(prefix);
    expect(new Set(keysOf(used)).size).toBe(3);
    expect(keysOf(current)).toEqual(keysOf(used));
    expect(current).toMatchObject(used.map(() => ({ closed: true, source: { packages: ['less'] } })));
    for (const copy of [undefined, ...copies]) expect(await pulled(copy)).toEqual(current);
  });

  it('get a key that only backups.json has, without making its archive the newest', async () => {
    await deploy(true);
    const [own] = readArchives(prefix);
    const others = ['keys-20200101-000000', 'keys-20300101-000000'].map((name) => ({ name, encryption: name }));
    checkOut(others);
    await deploy(true);
    expect(await pulled()).toEqual([...others.map((one) => ({ ...one, closed: true })), own]);
    expect(inUse()?.name).toBe(own?.name);
  });

  it.each(['a record', 'no record'])('have the key of servers with %s, and keep another one aside', async (has) => {
    await deploy(true);
    const current = readArchives(prefix);
    if (has === 'no record') servers.add([1, 2, 3]);
    const other = current.map((one) => ({ ...one, encryption: 'other' }));
    const printed = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    onTestFinished(() => {
      printed.mockRestore();
    });
    checkOut(other);
    await deploy(true);
    expect(keysOf([inUse(), ...(await pulled())])).toEqual(keysOf([...current, ...current]));
    const aside = /is kept as (.*)/.exec(String(printed.mock.calls[0]?.[0]))?.[1] ?? '';
    expect(JSON.parse(readFileSync(aside, 'utf8'))).toEqual(other);
  });

  it.each(['a record', 'no record'])("with %s keep their line when a rehearsal's folder deploys", async (has) => {
    await deploy(true);
    const { name = '' } = inUse() ?? {};
    if (has === 'no record') servers.add([1, 2, 3]);
    const nextContinues = { archive: name, after: '05' };
    checkOut(readArchives(prefix).map((one) => ({ ...one, closed: true, nextContinues })));
    await deploy(false);
    await deploy(true);
    expect((await pulled()).at(-1)?.continues).toEqual({ archive: name });
  });

  it('do not continue the archive that an old backups.json has of a former cluster', async () => {
    await deploy(false);
    expect(existsSync(archivesPath(prefix))).toBe(false);
    const { archive: former } = openArchive(prefix, defaults);
    await deploy(true);
    expect(inUse()?.name).toBe('keys-20261203-000000');
    expect(readArchives(prefix)[0]).toEqual({ ...former, closed: true });
  });

  it('give no server a key that no majority has', async () => {
    for (const id of [2, 3]) servers.conditions.set(id, 'cut');
    await expect(deploy(true)).rejects.toThrow(RecordsUnansweredError);
    expect(sent.size).toBe(0);
  });

  it('are read from stopped servers', async () => {
    await deploy(true);
    const current = readArchives(prefix);
    for (const id of [1, 2, 3]) servers.conditions.set(id, 'stopped');
    expect(await pulled()).toEqual(current);
  });

  it('of a release keep the key in use when a new checkout turns backups off', async () => {
    const archive = { name: 'keys-20260101-000000', encryption: 'released' };
    released(archive);
    await deploy(false);
    expect(inUse()).toBeUndefined();
    expect(await pulled()).toEqual([{ ...archive, closed: true }]);
  });
});

describe('without a majority', () => {
  beforeEach(async () => {
    await deploy(true);
    for (const id of [2, 3]) servers.conditions.set(id, 'broken');
  });

  it('a restore has the archive in use, and does not claim that there is none', async () => {
    const choose = async () => chooseArchive({ docker: servers.docker }, { prefix, backup: undefined });
    checkOut();
    expect(await choose()).toEqual(inUse());
    checkOut();
    servers.conditions.set(1, 'broken');
    await expect(choose()).rejects.toThrow(RecordsUnansweredError);
  });

  it('a recovery begins a new archive, which the record gets from the server that uses it', async () => {
    const before = inUse();
    const plan = { kind: 'recover', chosen: { container: 'keys-primary' }, others: [] };
    const notes: string[] = [];
    const report = { ...silentReport(), note: (line: string) => notes.push(line) };
    vi.setSystemTime(Date.now() + 1_000);
    await prepareBackupsForRecovery(plan as unknown as Exclude<RecoverPlan, { kind: 'stop' }>, declared(true), {
      docker: servers.docker,
      report,
    });
    expect(notes).toContainEqual(expect.stringContaining('has all keys until the next deploy'));
    const after = inUse();
    expect(after?.name).not.toBe(before?.name);
    for (const id of [2, 3]) servers.conditions.set(id, 'running');
    checkOut();
    await deploy(true);
    expect(keysOf(await pulled())).toEqual(keysOf([before, after]));
  });
});

describe('the S3 keys', () => {
  beforeEach(async () => {
    useKeys('first');
    await deploy({ s3 });
    useKeys('');
  });

  it.each(['a record', 'no record'])('of servers with %s win over an old backups.json', async (has) => {
    const old = readArchives(prefix);
    useKeys('second');
    await deploy({ s3 });
    useKeys('');
    if (has === 'no record') servers.add([1, 2, 3]);
    checkOut(old);
    await deploy({ s3 });
    expect(inUse()).toMatchObject({ name: old[0]?.name, s3: { secret: 'second' } });
  });

  it('stay when the store refuses the new ones', async () => {
    useKeys('wrong');
    await expect(deploy({ s3 })).rejects.toThrow(/the servers keep their S3 keys.*the store refuses access/);
    expect(inUse()?.s3?.secret).toBe('first');
    expect(readFileSync(archivesPath(prefix), 'utf8')).not.toContain('wrong');
  });

  it('outlast backups that are off, and new ones serve the older archives too', async () => {
    await deploy(false);
    checkOut();
    await deploy({ s3 });
    useKeys('second');
    await deploy({ s3 });
    expect((await pulled()).map((one) => one.s3?.secret)).toEqual(['second', 'second']);
  });

  it('need no trial while the servers use them for the declared bucket', async () => {
    const isNew = async (store: object) => hasNewBucket(declared({ s3: { ...s3, ...store } }), servers.docker);
    const certificate = join(home, 'store.pem');
    writeFileSync(certificate, '-----BEGIN CERTIFICATE-----\n');
    checkOut();
    expect(await isNew({})).toBe(false);
    for (const store of [{ bucket: 'other' }, { region: 'there' }, { certificate }])
      expect(await isNew(store)).toBe(true);
    useKeys('second');
    expect(await isNew({})).toBe(true);
    sent.clear();
    useKeys('first');
    expect(await isNew({})).toBe(true);
  });
});
