import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { armor, Decrypter, generateIdentity, identityToRecipient } from 'age-encryption';
import { afterAll, afterEach, describe, expect, it, vi } from 'vitest';
import { parseEnvText } from '../../../../base/env-syntax.mjs';
import { parseSettings } from '../../../../cluster/settings/sources.js';
import { readPrivateKeys } from '../../../../scripts/state/age-keys.js';
import { messageOf } from '../../../../scripts/lib/errors.js';
import { seal, sealedFileName, unseal } from '../../../../scripts/state/sealed-keys.js';

const [key, otherKey] = [await generateIdentity(), await generateIdentity()];
const [recipient, other] = [await identityToRecipient(key), await identityToRecipient(otherKey)];
const secretPart = key.slice(16, 30);
const directory = mkdtempSync(join(tmpdir(), 'pgraft-age-'));
const failureOf = async (work: () => unknown) => Promise.resolve().then(work).then(String, messageOf);

afterEach(() => vi.unstubAllEnvs());
afterAll(() => {
  rmSync(directory, { recursive: true });
});

describe('backup.recipients', () => {
  const backupOf = (recipients: unknown) => parseSettings({ context: { backup: { recipients } } }).backup;

  it('accepts the keys of age, in any order and with repeats', async () => {
    const keys = await Promise.all(
      Array.from({ length: 20 }, async () => identityToRecipient(await generateIdentity())),
    );
    expect(backupOf([...keys, ` ${keys[0] ?? ''}\n`])?.recipients).toEqual(keys.toSorted());
  });

  it('leaves no trace in the trigger of Join while it is unset', () => {
    expect(JSON.stringify(backupOf(undefined))).toBe('{"schedule":"02:00","days":14}');
  });

  it.each([
    ['one key without a list', recipient, 'not a list; write'],
    ['an empty list', [], 'empty; write at least one'],
    ['an SSH key', ['ssh-ed25519 AAAA'], '"ssh-ed25519 AAAA" (context of cdktf.json): not an X25519 key'],
    ['a key that is cut short', [recipient.slice(0, -1)], 'not an X25519 key'],
    ['a mistyped key', [`${recipient.slice(0, -1)}${recipient.endsWith('q') ? 'p' : 'q'}`], 'wrong checksum'],
    ['a private key', [key], 'a private key, which must stay out of the code'],
  ])('refuses %s', (_, recipients, cause) => {
    expect(() => backupOf(recipients)).toThrow(cause);
  });

  it.each([
    ['in the list', { context: { backup: { recipients: [key] } } }],
    ['in place of the list', { context: { backup: { recipients: key } } }],
    ['with the rest of its file', { context: { backup: { recipients: [`# public key: ${recipient}\n${key}\n`] } } }],
    ['under a misspelled name', { context: { backup: { recipient: [key] } } }],
    ['in broken JSON', { environment: { PGRAFT_BACKUP: `{"recipients": [${key}]}` } }],
  ])('does not print a private key %s', async (_, sources) => {
    const message = await failureOf(() => parseSettings(sources));
    expect(message).toContain('AGE-SECRET-KEY-…');
    expect(message).not.toContain(secretPart);
  });

  it('does not print one that was pasted into .env without a name', () => {
    expect(parseEnvText(key).mistakes).toEqual(['line 1: no NAME=value; correct or remove it']);
  });
});

describe('the private key', () => {
  const file = `# created: 2026-12-01T09:30:00Z\n# public key: ${recipient}\n${key}\n`;
  const saved = (content: string | Buffer) => {
    writeFileSync(join(directory, 'key file.txt'), content);
    return join(directory, 'key file.txt');
  };
  const keys = () => readPrivateKeys().map((one) => one.key);

  it.each([
    ['as age-keygen writes it', file],
    ['by Notepad', `\ufeff${file.replaceAll('\n', '\r\n')}`],
    ['with its lines joined', file.replaceAll('\n', ' ')],
    ['in quotes and small letters', ` "${key.toLowerCase()}"`],
  ])('is read from a file saved %s', (_, content) => {
    vi.stubEnv('PGRAFT_AGE_KEY_FILE', saved(content));
    expect(keys()).toEqual([key]);
  });

  it('is refused with the cause in the UTF-16 of Windows PowerShell', () => {
    vi.stubEnv('PGRAFT_AGE_KEY_FILE', saved(Buffer.from(`\ufeff${file}`, 'utf16le')));
    expect(keys).toThrow(/^PGRAFT_AGE_KEY_FILE.*as text in UTF-16 does; save the file as UTF-8$/);
  });

  it('may be several, in both variables, which are no settings', () => {
    saved(file);
    const environment = { PGRAFT_AGE_KEY: otherKey, PGRAFT_AGE_KEY_FILE: '~/key file.txt', HOME: directory };
    for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value);
    expect(keys()).toEqual([otherKey, key]);
    expect(parseSettings({ environment })).toEqual(parseSettings({}));
  });

  it.each([
    ['PGRAFT_AGE_KEY', recipient, 'it has only a public key'],
    ['PGRAFT_AGE_KEY', key.slice(16), 'or a path as PGRAFT_AGE_KEY_FILE'],
    ['PGRAFT_AGE_KEY', '-----BEGIN AGE ENCRYPTED FILE-----', 'the key is encrypted'],
    ['PGRAFT_AGE_KEY', key.slice(0, -1), 'cut short or mistyped'],
    ['PGRAFT_AGE_KEY_FILE', key, 'has a key instead of the path'],
    ['PGRAFT_AGE_KEY_FILE', join(directory, 'none'), 'there is no such file'],
    ['PGRAFT_AGE_KEY_FILE', directory, 'cannot be read (EISDIR)'],
  ])('is not printed with mistake %# in %s', async (name, value, cause) => {
    vi.stubEnv(name, value);
    const message = await failureOf(async () => unseal([], readPrivateKeys()));
    expect(message).toContain(cause);
    expect(message).not.toContain(secretPart);
  });
});

describe('a sealed key', () => {
  const place = { bucket: 'backups', endpoint: 'store.example.org', region: 'r', path: '/' };
  const source = { packages: ['postgresql-17-cron'], preloadLibraries: ['pg_cron'] };
  const archive = { name: 'one-20261201-000000', encryption: 'the key', continues: { archive: 'one-20261101-000000' } };
  const given = (one: string) => [{ key: one, origin: 'test' }];

  it("opens for each recipient and for nobody else, and lacks the store's keys", async () => {
    const file = await seal({ ...archive, s3: { ...place, key: 'id', secret: 'of the store' } }, [recipient, other]);
    for (const one of [key, otherKey]) expect(await unseal([file], given(one))).toEqual([{ ...archive, s3: place }]);
    expect(await unseal([file], given(await generateIdentity()))).toEqual([]);
    const decrypter = new Decrypter();
    decrypter.addIdentity(key);
    expect(await decrypter.decrypt(armor.decode(file), 'text')).not.toContain('of the store');
  });

  it('counts in its newest version, whatever other file is damaged', async () => {
    const older = await seal(archive, [recipient], new Date(1_000));
    const newer = await seal({ ...archive, source }, [recipient, other], new Date(2_000));
    expect(await unseal([newer, older.slice(0, 200), older], given(key))).toEqual([{ ...archive, source }]);
  });

  it('does not replace the file of other recipients', () => {
    expect(sealedFileName(archive, [recipient])).not.toBe(sealedFileName(archive, [other]));
  });
});
