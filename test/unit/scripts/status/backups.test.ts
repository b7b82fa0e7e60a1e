import { describe, expect, it } from 'vitest';
import { backupLines } from '../../../../scripts/status/backup-lines.js';
import { readInfo, restorableRanges } from '../../../../scripts/status/backups.js';
import type { Backup, BackupsView, Fault } from '../../../../scripts/access/view-details.js';
import { problemsOf } from '../../../../scripts/status/health.js';
import { statusPage } from '../../../../scripts/status/status-page.js';
import { healthyView } from '../fakes.js';

const minute = 60_000;
const taken = Date.parse(healthyView(3).takenAt);
const made = (minutesAgo: number, more: Partial<Backup> = {}): Backup => ({
  name: `backup-${minutesAgo}`,
  isFull: true,
  start: taken - (minutesAgo + 1) * minute,
  stop: taken - minutesAgo * minute,
  size: 2 ** 30,
  stored: 2 ** 28,
  rehearsed: undefined,
  ...more,
});
const backups: BackupsView = {
  made: [made(120), made(60)],
  underWay: undefined,
  gaps: [],
  archivedAt: taken - 3_000,
  failure: undefined,
  schedule: '02:00',
};
const viewOf = (changes: Partial<BackupsView>) => ({ ...healthyView(3), backups: { ...backups, ...changes } });
const fault = (minutesAgo: number, more: Partial<Fault> = {}): Fault => ({
  backup: `backup-${minutesAgo}`,
  kind: 'files',
  problem: 'file base/1 is missing',
  reaches: undefined,
  found: taken - minute,
  superseded: false,
  ...more,
});
const ago = (time: number) => (taken - time) / minute;

describe('what pgBackRest says', () => {
  it('is read, with a backup that is being made and the note of a rehearsal', () => {
    const entry = {
      annotation: { rehearsed: '1797878323000/7400' },
      error: false,
      info: { size: 23422048, repository: { delta: 4520656 } },
      label: '20261221-183837F',
      timestamp: { start: 1797878323, stop: 1797878327 },
      type: 'full',
    };
    const lock = { backup: { held: true, size: 100, 'size-cplt': 40 } };
    const json = JSON.stringify([
      { backup: [entry, { ...entry, label: 'bad', error: true }], status: { message: 'ok', lock } },
    ]);
    expect(readInfo(json)).toEqual({
      made: [
        {
          name: '20261221-183837F',
          isFull: true,
          start: 1797878323000,
          stop: 1797878327000,
          size: 23422048,
          stored: 4520656,
          rehearsed: { at: 1797878323000, took: 7400 },
        },
        expect.objectContaining({ name: 'bad', hasDamagedPages: true }),
      ],
      underWay: { size: 100, copied: 40 },
    });
  });
});

describe('the moments that can be restored', () => {
  const ranges = (view: Partial<BackupsView>) =>
    restorableRanges({ ...backups, ...view }).map(({ from, to }) => [ago(from), ago(to)]);
  /** The second after a backup that ended `minutes` ago. */
  const after = (minutes: number) => ago(taken - minutes * minute + 1000);

  it('reach from the first backup to the newest WAL', () => {
    expect(ranges({})).toEqual([[after(120), 0.05]]);
    expect(ranges({ made: [] })).toEqual([]);
    expect(ranges({ archivedAt: undefined })).toEqual([
      [after(120), after(120)],
      [after(60), after(60)],
    ]);
  });

  it('leave out the times that a damaged backup would serve', () => {
    expect(ranges({ faults: [fault(120)] })).toEqual([[after(60), 0.05]]);
    expect(ranges({ faults: [fault(60)] })).toEqual([[after(120), 60]]);
    expect(ranges({ missingSince: taken })).toEqual([]);
  });

  it('end at the last commit before a hole', () => {
    expect(ranges({ faults: [fault(120, { reaches: taken - 100 * minute })] })).toEqual([
      [after(120), 100],
      [after(60), 0.05],
    ]);
    expect(ranges({ faults: [fault(60, { reaches: taken - 30 * minute })] })).toEqual([[after(120), 30]]);
  });

  it('end at a gap, and begin anew with the next backup', () => {
    const gap = { since: taken - 90 * minute, until: taken - 80 * minute };
    expect(ranges({ gaps: [gap] })).toEqual([
      [after(120), 90],
      [after(60), 0.05],
    ]);
    expect(ranges({ gaps: [{ since: taken - 30 * minute, until: taken - 20 * minute }] })).toEqual([[after(120), 30]]);
  });
});

describe('the status of backups', () => {
  it('has a block of its own where there are some', () => {
    expect(statusPage(healthyView(3))).not.toContain('Backups');
    const page = statusPage(viewOf({}));
    expect(page).toContain('=== Backups ===\nLast backup: 1h ago, 1.0 GiB (backups are made at 02:00 UTC)\n');
    expect(page).toContain('(3s ago)');
    expect(problemsOf(viewOf({}))).toEqual([]);
  });

  it('lists the ranges before a gap', () => {
    const gaps = [{ since: taken - 90 * minute, until: taken - 80 * minute }];
    expect(statusPage(viewOf({ gaps })).match(/^Before a gap: from .* to /gm)).toHaveLength(1);
  });

  it('tells how far a backup is, and when a restore was rehearsed', () => {
    const rehearsed = { at: taken - 10 * minute, took: 7_400 };
    const lines = backupLines(healthyView(3), {
      ...backups,
      made: [made(60, { rehearsed })],
      underWay: { size: 2 ** 30, copied: 2 ** 29 },
    });
    expect(lines).toContain('Being made: 512.0 MiB of 1.0 GiB copied');
    expect(lines).toContain('Last rehearsal: 10m ago, took 7.4s');
  });

  it('tells when the new files of the archive were verified, and when all were', () => {
    const times = { newVerifiedAt: taken - 10 * minute, verifiedAt: taken - 3 * 24 * 60 * minute };
    expect(statusPage(viewOf(times))).toContain('Archive verified: new files 10m ago, all files 3d ago');
  });

  it.each<[string, Partial<BackupsView>, string]>([
    ['a backup that failed', { failure: 'no room' }, 'backups are failing: no room'],
    ['damaged pages', { made: [made(60, { hasDamagedPages: true })] }, 'backup-60 has pages with wrong checksums'],
    [
      'a gap behind the newest backup',
      { gaps: [{ since: taken - 30 * minute, until: taken - 20 * minute }] },
      'the archive lacks WAL since',
    ],
    ['a missing file', { faults: [fault(60)] }, 'backup backup-60 cannot be restored: file base/1 is missing'],
    ['a hole', { faults: [fault(60, { kind: 'missing-wal', reaches: taken })] }, 'can be restored only up to'],
    ['a missing archive', { missingSince: taken, made: [] }, 'npm run backup -- --new-archive'],
    ['no backup for more than a day', { made: [made(26 * 60)] }, 'the last backup was made 1d 2h ago'],
  ])('is not healthy with %s', (_, changes, sentence) => {
    expect(problemsOf(viewOf(changes))).toEqual([expect.stringContaining(sentence)]);
  });

  it('shows a failed rehearsal instead of an earlier success, also when a sound backup has followed', () => {
    const rehearsed = { at: taken - 10 * minute, took: 7_400 };
    const view = viewOf({
      made: [made(120, { rehearsed }), made(60)],
      faults: [fault(120, { kind: 'rehearsal', superseded: true })],
    });
    expect(statusPage(view)).toContain('Last rehearsal: 1m ago, failed');
    expect(statusPage(view)).toContain('Damaged: backup backup-120 cannot be restored');
    expect(problemsOf(view)).toEqual([]);
  });

  it('is healthy where backups are made by hand only, or a gap has a backup behind it', () => {
    expect(problemsOf(viewOf({ schedule: 'never', made: [made(26 * 60)] }))).toEqual([]);
    expect(problemsOf(viewOf({ gaps: [{ since: taken - 100 * minute, until: taken - 90 * minute }] }))).toEqual([]);
  });
});
