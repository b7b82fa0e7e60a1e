/** What the store gets when a command of a new checkout has the servers write to another archive. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import * as z from 'zod';
import { hookCluster } from '../../../../../cluster/container-definition.js';
import { parseSettings } from '../../../../../cluster/settings/sources.js';
import type { Live } from '../../../../../scripts/access/open.js';
import { readServerRecords, writeServerRecord } from '../../../../../scripts/access/server-records.js';
import { UserError } from '../../../../../scripts/lib/errors.js';
import { sendBackupSettings } from '../../../../../scripts/operations/backups/backup-settings.js';
import { beginNewArchive } from '../../../../../scripts/operations/backups/new-archive.js';
import { sendNewS3Keys } from '../../../../../scripts/operations/backups/new-s3-keys.js';
import { storePasswords } from '../../../../../scripts/operations/backups/stored-passwords.js';
import { authorityLines } from '../../../../../scripts/operations/backups/stored-authority.js';
import { archiveOf } from '../../../../../scripts/state/archives.js';
import { unseal } from '../../../../../scripts/state/sealed-keys.js';
import { serverLines } from '../../../../../scripts/state/tls-state.js';
import { FakeVolumes } from '../../fake-volumes.js';
import { silentReport } from '../../fakes.js';
import { issued } from '../../../../support/certificates.js';

const prefix = 'next';
const s3 = { bucket: 'backups', endpoint: 'store.example.org' };
const privateKey = await generateIdentity();
const recipients = [await identityToRecipient(privateKey)];
const cluster = hookCluster(parseSettings({ context: { prefix, nodes: 1, backup: { s3, recipients } } }), 'image');
const identity = await issued({ names: ['localhost'] });

const { putBeside } = vi.hoisted(() => ({
  putBeside: vi.fn<(archive: unknown, files: ReadonlyMap<string, string>) => Promise<void>>(),
}));
vi.mock('../../../../../scripts/operations/backups/store-files.js', () => ({
  putBeside,
  listBeside: () => Promise.resolve({ archives: [] }),
}));
vi.mock('../../../../../scripts/access/read.js', () => ({
  readExistingCluster: () => ({ nodes: [{ container: 'next-primary', docker: { status: 'running' } }] }),
}));
vi.mock('../../../../../scripts/operations/backups/make-backup.js', () => ({ backupServer: () => 'next-primary' }));
vi.mock('../../../../../scripts/operations/settings/sent-settings.js', () => ({ readSentSettings: () => cluster }));
vi.mock('../../../../../scripts/access/recover-secrets.js', () => ({
  recoverFromServers: () => ({
    servers: [{ container: 'next-primary', isPrimary: true }],
    secrets: { application_password: 'app', superuser_password: 'present' },
    history: { app: ['app'], postgres: ['present', 'former'], others: [] },
  }),
}));

let home: string;
let servers: FakeVolumes;
let settings: string;
/** The names of the files beside the archives. */
let beside: string[];
/** By archive. */
let passwords: Map<string, string[]>;

const inUse = () => archiveOf(settings)?.name ?? '';
const live = () => ({ prefix, docker: servers.docker }) as Live;

function checkOutLater(): void {
  rmSync(join(home, prefix), { recursive: true });
  vi.setSystemTime(Date.now() + 86_400_000);
}

beforeEach(async () => {
  home = mkdtempSync(join(tmpdir(), 'pgraft-next-'));
  vi.stubEnv('PGRAFT_HOME', home).stubEnv('PGRAFT_S3_KEY', 'id').stubEnv('PGRAFT_S3_SECRET', 'first');
  vi.useFakeTimers({ toFake: ['Date'] });
  [settings, beside, passwords] = ['', [], new Map<string, string[]>()];
  putBeside.mockImplementation(async (_, files) => Promise.resolve(void beside.push(...files.keys())));
  servers = new FakeVolumes(prefix).add([1]);
  servers.node = (_, [command, secret], input) => {
    if (command === 'backup-settings') settings = input;
    if (command === 'store-passwords') passwords.set(inUse(), input.split('\n'));
    if (secret === 'tls') return { stdout: serverLines({ ...identity, links: 'require', clients: 'allow' }) };
    return secret === 'backup' ? { stdout: settings } : {};
  };
  await sendBackupSettings(cluster, { docker: servers.docker, report: silentReport() });
  checkOutLater();
});
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllEnvs();
  servers.close();
  rmSync(home, { recursive: true });
});

function expectRecoverable(): void {
  expect(beside).toContainEqual(expect.stringMatching(new RegExp(`^${inUse()}\\.\\w+\\.age$`)));
  expect(authorityLines(identity)).toHaveLength(1);
  expect(passwords.get(inUse())).toEqual(expect.arrayContaining(['former', ...authorityLines(identity)]));
}

it("the archive in use gets the servers' CA", async () => {
  await storePasswords(prefix, servers.docker, silentReport());
  expectRecoverable();
});

it('a new archive has the former passwords and the CA before its first backup', async () => {
  const before = inUse();
  await beginNewArchive(live(), silentReport());
  expect(inUse()).not.toBe(before);
  expectRecoverable();
});

it('new S3 keys seal the archive that was begun with revoked ones', async () => {
  const before = inUse();
  putBeside.mockRejectedValueOnce(new UserError('the store refuses access'));
  await expect(beginNewArchive(live(), silentReport())).rejects.toThrow('might not be sealed');
  expect(inUse()).toBe(before);
  checkOutLater();
  vi.stubEnv('PGRAFT_S3_SECRET', 'second');
  await sendNewS3Keys(live(), silentReport());
  expect(inUse()).not.toBe(before);
  expectRecoverable();
});

it('a deploy gives the texts of those files to servers that lack them, as after 0.3.0, and only once', async () => {
  const deploy = async () => sendBackupSettings(cluster, { docker: servers.docker, report: silentReport() });
  const record = { name: 'recovery', schema: z.record(z.string(), z.unknown()) };
  const held = async () => (await readServerRecords(prefix, servers.docker)).get(record);
  await writeServerRecord(prefix, servers.docker, record, { archive: 'another', files: {} });
  beside = [];
  await deploy();
  const given = await held();
  const files = z.record(z.string(), z.string()).parse(given?.['files']);
  expect(files[`${inUse()}.json`]).toBe('{"continues":null}\n');
  const opened = await unseal(Object.values(files), [{ key: privateKey, origin: 'the test' }]);
  expect(opened).toMatchObject([{ name: inUse(), encryption: archiveOf(settings)?.encryption }]);
  await deploy();
  expect(await held()).toEqual(given);
  // a store that refuses them is a problem in the status, and stops no deploy
  expect(beside).toEqual([]);
});
