import { describe, expect, it } from 'vitest';
import { SettingsError } from '../../../cluster/settings/checks.js';
import { parseSettings, type SettingsSources } from '../../../cluster/settings/sources.js';

const backupOf = (backup: unknown) => parseSettings({ context: { backup } }).backup;

function mistakes(sources: SettingsSources): string {
  try {
    parseSettings(sources);
  } catch (error) {
    if (error instanceof SettingsError) return error.mistakes.join('\n');
    throw error;
  }
  return '';
}

const defaults = { schedule: '02:00', days: 14 };

describe('the setting backup', () => {
  it('is off unless somebody turns it on, and all defaults are enough', () => {
    expect(parseSettings({}).backup).toBeUndefined();
    expect(backupOf(false)).toBeUndefined();
    expect(backupOf(true)).toEqual(defaults);
    expect(backupOf({})).toEqual(defaults);
  });

  it.each([
    ['true', defaults],
    [' TRUE ', defaults],
    ['false', undefined],
    ['{"schedule": "02:00, 14:30"}', { ...defaults, schedule: '02:00,14:30' }],
  ])('may be a variable: %s', (text, expected) => {
    expect(parseSettings({ environment: { PGRAFT_BACKUP: text } }).backup).toEqual(expected);
  });

  it('takes a store as its provider writes it', () => {
    const s3 = { bucket: 'backups', endpoint: 'https://s3.example.org:9000/', path: 'team/' };
    expect(backupOf({ s3 })?.s3).toEqual({
      bucket: 'backups',
      endpoint: 's3.example.org:9000',
      region: 'us-east-1',
      path: '/team',
    });
  });

  it.each([
    [{ schedule: '25:00' }, 'backup "schedule" = "25:00" (context of cdktf.json): not a list of times; write 02:00'],
    [{ schedule: 'daily' }, 'not a list of times'],
    [{ days: 0 }, 'choose the retention in days, a whole number from 1 to 3650'],
    [{ waiting: 9000 }, 'choose the limit of the WAL queue in MiB, a whole number from 64 to 3072'],
    [{ s3: { endpoint: 'a.b' } }, 'write the name of the bucket'],
    [
      { s3: { bucket: 'b', endpoint: 'http://a.b' } },
      '= "http://a.b" (context of cdktf.json): not the host of an https store',
    ],
    [{ s3: { bucket: 'my.backups', endpoint: 'a.b' } }, '= "my.backups" (context of cdktf.json): has a dot'],
    [{ s3: { bucket: 'b', endpoint: 'http://a.b' } }, 'backups need TLS'],
    [{ s3: { bucket: 'b', endpoint: '127.0.0.1:19443' } }, 'is the container itself'],
    [{ s3: { bucket: 'b', endpoint: 'https://LocalHost/' } }, 'is the container itself'],
    [{ s3: { bucket: 'b', endpoint: 'http://127.0.0.1:9000' } }, 'its network. Also: not the host of an https store'],
    [{ s3: { bucket: 'b', endpoint: 'a.b:99999' } }, 'or as host:port'],
    [{ s3: 'bucket' }, 'not an object; write {"bucket": "…", "endpoint": "…"}'],
    [{ when: '02:00' }, 'when'],
    ['daily', 'not an object; write {"schedule": "02:00"}, or true'],
  ])('refuses %j', (backup, cause) => {
    expect(mistakes({ context: { backup } })).toContain(cause);
  });

  it("does not go with archiving of one's own", () => {
    const context = { backup: true, postgresSettings: { archive_command: 'cp %p /there/%f' } };
    expect(mistakes({ context })).toContain('postgresSettings has archive_command, and backups archive by themselves');
  });

  it('leaves the variables of its keys alone', () => {
    expect(mistakes({ environment: { PGRAFT_S3_KEY: 'key', PGRAFT_S3_SECRET: 'secret' } })).toBe('');
  });
});
