import { describe, expect, it } from 'vitest';
import { backupChange, backupSentence, parseBackupSettings } from '../../../../scripts/plan/backups.js';

const here = { schedule: '02:00', days: 14, waiting: 3072 };
const there = { ...here, s3: { bucket: 'backups', endpoint: 'store.example.org', region: 'r', path: '/team' } };

describe('what a deploy means for backups', () => {
  it('is nothing where nothing changes', () => {
    expect(backupChange(undefined, undefined)).toBeUndefined();
    expect(backupChange(here, { ...here })).toBeUndefined();
  });

  it.each([
    [undefined, here, 'turned on, to a volume of this machine: made at 02:00 UTC, kept for 14 days.'],
    [here, undefined, 'turned off. Existing backups stay'],
    [here, { ...here, schedule: 'never', days: 1 }, 'made by hand only, kept for 1 day.'],
    [
      here,
      there,
      'go to backups/team at store.example.org instead of a volume of this machine, beginning with a full one',
    ],
  ])('from %j to %j', (before, after, sentence) => {
    expect(backupSentence({ before, after })).toContain(sentence);
  });

  it('is parsed from the input of the join hook', () => {
    expect(parseBackupSettings(undefined)).toBeUndefined();
    expect(parseBackupSettings(JSON.stringify(there))).toEqual(there);
  });
});
