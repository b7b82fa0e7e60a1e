import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { backupsVolume } from '../../../cluster/topology.js';
import { messageOf } from '../../../scripts/lib/errors.js';
import { parseRecoveryTarget } from '../../../scripts/operations/backups/recovery-target.js';
import { ensureImage } from '../../support/image.js';
import { sample } from '../../support/sample.js';
import { run } from '../../support/shell.js';
import { damages, historyFile, segmentFile, timelineDirectory } from './damages.js';
import { loseCluster, type LostCluster } from './lost-cluster.js';
import { latest, StoreCopy, upTo } from './store-copy.js';

const prefix = `pgtest-${process.pid}-store`;
let lost: LostCluster;

beforeAll(async () => {
  lost = await loseCluster(prefix, ensureImage(), { name: 'archive', encryption: 'secret' });
});
afterAll(async () => {
  await run('docker', ['volume', 'rm', '--force', backupsVolume(prefix)]);
});

const removeSegmentOf = async (copy: StoreCopy, row: number) => copy.bash(`rm ${segmentFile(lost.segmentOf(row))}`);

const targets: Readonly<Record<string, (copy: StoreCopy) => Promise<void>>> = {
  'to a time passes over a backup that a failover has abandoned': async (copy) => {
    await copy.restore(lost.times.afterSix);
    expect(await copy.rows()).toBe(upTo(6));
    expect(copy.warnings).toEqual([expect.stringContaining(lost.backups.abandoned.name)]);
  },
  'to a time before damage is not disturbed by it': async (copy) => {
    await copy.bash(`truncate --size 1000 ${segmentFile(lost.segmentOf(16))}; rm ${historyFile(5)}`);
    await copy.restore(lost.times.beforeDrop);
    expect(await copy.rows()).toBe(upTo(14));
    expect(copy.warnings).toEqual([]);
  },
  'to a time behind a hole fails, and names a time that works': async (copy) => {
    await removeSegmentOf(copy, 18);
    const failure = await copy.restore(lost.times.afterAll).then(() => '', messageOf);
    expect(failure).toContain(`WAL segment ${lost.segmentOf(18)} is missing`);
    expect(failure).toContain('--allow-partial');
    await copy.restore(parseRecoveryTarget(/can be reached is ([^;]+)/.exec(failure)?.[1] ?? ''));
    expect(await copy.rows()).toBe(upTo(17));
    expect(copy.warnings).toEqual([]);
  },
  'to a time after the last commit has all rows, and warns': async (copy) => {
    await copy.restore({ kind: 'time', at: Date.now() });
    expect(await copy.rows()).toBe(upTo(20));
    expect(copy.warnings).toEqual([expect.stringContaining('the archived WAL ends before that time')]);
  },
  'that may be partial ends at a fork, without the abandoned rows behind it': async (copy) => {
    await removeSegmentOf(copy, 13);
    await copy.restore(lost.times.afterAll, { allowPartial: true });
    expect(await copy.rows()).toBe(upTo(12));
    expect(copy.warnings).toEqual([expect.stringContaining(`partial: WAL segment ${lost.segmentOf(13)} is missing`)]);
  },
  "that may be partial takes an earlier backup if the newest one's WAL is missing": async (copy) => {
    await copy.bash(`rm ${segmentFile(lost.backups.newest.segment)}`);
    await copy.restore(latest, { allowPartial: true });
    expect(await copy.rows()).toBe(upTo(8));
  },
  'is whole if the newest timeline has archived only its history': async (copy) => {
    await copy.bash(`rm -r ${timelineDirectory(4)} ${timelineDirectory(5)} ${historyFile(5)}`);
    await copy.restore(latest);
    expect(await copy.rows()).toBe(upTo(12));
    expect(copy.warnings).toEqual([]);
  },
  'notices that the newest segment is missing only if a primary has archived it': async (copy) => {
    const { lastCommit } = await copy.restore(latest);
    await removeSegmentOf(copy, 20);
    await expect(copy.restore(latest, { archived: Date.parse(lastCommit) })).rejects.toThrow(lost.segmentOf(20));
    await copy.restore(latest);
    expect(await copy.rows()).toBe(upTo(19));
  },
  'to a restore point finds one before a hole, and names the hole otherwise': async (copy) => {
    await removeSegmentOf(copy, 10);
    await expect(copy.restore({ kind: 'name', name: 'fifteen' })).rejects.toThrow(lost.segmentOf(10));
    await copy.restore({ kind: 'name', name: 'six' });
    expect(await copy.rows()).toBe(upTo(6));
  },
  'to a backup needs only the WAL of that backup': async (copy) => {
    const { full, newest } = lost.backups;
    await copy.bash(`rm ${segmentFile(full.segment)} ${segmentFile(lost.segmentOf(9))} ${historyFile(3)}`);
    await expect(copy.restore({ kind: 'backup', name: full.name })).rejects.toThrow(full.segment);
    await copy.restore({ kind: 'backup', name: newest.name });
    expect(await copy.rows()).toBe(upTo(8));
  },
  'in a rehearsal fails at a hole, and takes no earlier backup': async (copy) => {
    const { name } = lost.backups.newest;
    expect((await copy.rehearse()).bytes).toBeGreaterThan(0);
    await removeSegmentOf(copy, 10);
    await expect(copy.rehearse()).rejects.toThrow(lost.segmentOf(10));
    await copy.bash(`rm backup/pgraft/${name}/backup.manifest*`);
    await expect(copy.rehearse()).rejects.toThrow(`${name}/backup.manifest`);
  },
};

describe('a backup that a failover has abandoned', () => {
  it('is the only fault that the next primary finds, and needs no full backup', () => {
    const { abandoned, newest } = lost.backups;
    expect(lost.verifyError.trim().split('the archive is damaged: ')[1]).toBe(
      `backup ${abandoned.name}: it ends in WAL that a failover has abandoned`,
    );
    expect(newest.name).toMatch(/I$/);
  });
});

describe.concurrent('a restore without the cluster', () => {
  it('to just before DROP DATABASE has that database', async () => {
    await StoreCopy.use(lost, async (copy) => {
      await copy.restore(lost.times.beforeDrop);
      expect(await copy.ask('SELECT count(*) FROM orders', 'shop')).toBe('1000');
      expect(await copy.rows()).toBe(upTo(14));
      expect(copy.warnings).toEqual([]);
    });
  });

  it.each(sample('targets', Object.entries(targets)))('%s', async (_, check) => StoreCopy.use(lost, check));

  it.each(sample('damages', damages, 3))('is whole or names the file when %s', async (_, damageOf) => {
    const { script, meanwhile = 'true', fails, warns } = damageOf(lost);
    await StoreCopy.use(lost, async (copy) => {
      await copy.bash(script);
      const [failure] = await Promise.all([copy.restore(latest).then(() => '', messageOf), copy.bash(meanwhile)]);
      if (fails !== undefined) {
        expect(failure).toContain(fails);
        return;
      }
      expect(failure).toBe('');
      expect(await copy.rows()).toBe(upTo(20));
      expect(copy.warnings[0]).toEqual(warns === undefined ? undefined : expect.stringContaining(warns));
    });
  });
});
