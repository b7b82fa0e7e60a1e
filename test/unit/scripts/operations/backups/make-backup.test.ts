import { beforeEach, describe, expect, it, vi } from 'vitest';
import { lineReport } from '../../../../../scripts/lib/report.js';
import { noteIn } from '../../../../../scripts/operations/deploy/deploy-lines.js';
import {
  archiveBeforeTeardown,
  makeBackup,
  progressText,
  warnOfOpenGap,
} from '../../../../../scripts/operations/backups/make-backup.js';
import { copiedText } from '../../../../../scripts/operations/backups/restore-data.js';
import { readBackups, readInfo } from '../../../../../scripts/status/backups.js';
import type { Backup, BackupsView } from '../../../../../scripts/access/view-details.js';
import { withLive, type Live } from '../../../../../scripts/access/open.js';
import { readCluster, readExistingCluster } from '../../../../../scripts/access/read.js';
import { fakeClock, healthyView } from '../../fakes.js';

vi.mock('../../../../../scripts/status/backups.js', { spy: true });
vi.mock('../../../../../scripts/access/open.js');
vi.mock('../../../../../scripts/access/read.js');

const query = vi.fn();
const live = { sql: { query }, clock: fakeClock() } as unknown as Live;
let lines: string[];
const report = lineReport((line) => lines.push(line));
/** The lines of the hook that npm run destroy shows. */
const shown = () => lines.flatMap((line) => noteIn(`terraform_data.join (local-exec): ${line}`) ?? []).join('\n');

beforeEach(() => {
  lines = [];
  query.mockResolvedValue([{ segment: '07', stored: true }]);
  vi.mocked(withLive).mockImplementation(async (_, work) => work(live));
  vi.mocked(readCluster).mockResolvedValue(healthyView(3));
  vi.mocked(readBackups).mockResolvedValue(undefined);
});

describe('a backup while another one runs', () => {
  /** The other one ends after `listings`. `log` has the attempts and that end. */
  function busyCluster(listings: number) {
    const log: string[] = [];
    const made: Backup[] = [];
    const finish = (name: string) => {
      log.push(name);
      made.push({ name } as Backup);
    };
    let left = listings;
    const exec = (_: string, [, verb, kind]: string[]) => {
      if (verb === 'backups' && --left === 0) finish('scheduled');
      const isRefused = verb === 'backup' && left > 0;
      if (isRefused) log.push('refused');
      else if (verb === 'backup') finish(kind ?? 'incr');
      const problem = isRefused ? 'pgraft-node: the backup failed: another one is being made; wait until it is' : '';
      return Promise.resolve({ ok: !isRefused, stdout: '', problem });
    };
    vi.mocked(readExistingCluster).mockResolvedValue(healthyView(3));
    vi.mocked(readInfo).mockImplementation(() => ({ made, underWay: left > 0 ? { size: 9, copied: 0 } : undefined }));
    return { log, busy: { ...live, docker: { exec } } as unknown as Live };
  }

  it('waits for that, and then makes its own', async () => {
    const { log, busy } = busyCluster(20);
    expect(await makeBackup(busy, { full: true, report })).toEqual({ name: 'full' });
    expect(log).toEqual(['refused', 'scheduled', 'full']);
  });

  it('stops waiting at Ctrl-C', async () => {
    const { log, busy } = busyCluster(Infinity);
    const stop = new AbortController();
    const stopping = lineReport(() => {
      stop.abort(new Error('interrupted'));
    });
    await expect(makeBackup(busy, { full: false, report: stopping, end: stop.signal })).rejects.toThrow('interrupted');
    expect(log).toEqual(['refused']);
  });
});

describe('a teardown', () => {
  it('archives the last writes', async () => {
    await archiveBeforeTeardown('pgraft', report);
    expect(lines).toEqual([expect.stringContaining('✓ the newest WAL is stored')]);
  });

  it('warns and continues after 30 s if the store is unavailable', async () => {
    query.mockResolvedValue([{ segment: '07', last: '06', stored: false }]);
    await archiveBeforeTeardown('pgraft', report);
    expect(shown()).toMatch(/^warning: the archive may lack the last writes: waited 30s/);
  });

  it('warns and continues without a primary', async () => {
    vi.mocked(readCluster).mockResolvedValue(undefined);
    await archiveBeforeTeardown('pgraft', report);
    expect(shown()).toContain('no server accepts writes');
  });
});

describe('a gap in the archive', () => {
  it.each([
    [1_000, /^warning: the archive lacks WAL since 1970-01-01 00:00:05 UTC/],
    [10_000, /^$/],
  ])('is warned of until a backup follows it (backup at %i)', async (start, warning) => {
    const backups = { made: [{ start }], gaps: [{ since: 5_000, until: 9_000 }] };
    vi.mocked(readBackups).mockResolvedValue(backups as unknown as BackupsView);
    await warnOfOpenGap(live, report);
    expect(shown()).toMatch(warning);
  });

  it('is unknown, not absent, when the primary does not tell', async () => {
    vi.mocked(readBackups).mockReset();
    query.mockRejectedValue(new Error('timed out'));
    await warnOfOpenGap(live, report);
    expect(shown()).toBe('warning: whether the archive has a gap is not known: timed out');
  });
});

describe('progress', () => {
  it('shows the rate and the time left of a backup and of a restore', () => {
    const copied = 100 * 2 ** 20;
    expect(progressText({ size: 4 * copied, copied }, 2_000)).toContain('50.0 MiB a second, 6s left');
    expect(copiedText(25, copied, 2_000)).toBe(
      '25 % of the backup copied, 100.0 MiB so far, 50.0 MiB a second, 6s left',
    );
  });
});
