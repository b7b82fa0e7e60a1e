import { setImmediate as tick } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { Sql } from '../../../../scripts/access/sql.js';
import { durationText, Estimate } from '../../../../scripts/verify/estimate.js';
import { Jobs } from '../../../../scripts/verify/jobs.js';
import { jobsWithin, loadOf, type Load } from '../../../../scripts/verify/load.js';
import { openPool } from '../../../../scripts/verify/session-pool.js';

const jobsOf = (load: Load) => new Jobs(load, new Estimate(load, () => 0), new AbortController());
const numbers = (length: number) => Array.from({ length }, (_, index) => index);

describe('the jobs of a verification', () => {
  it('are as many at once as allowed, also when several tables have ranges', async () => {
    const jobs = jobsOf({ jobs: 3 });
    const count = { running: 0, most: 0, done: 0 };
    const read = async () => {
      count.most = Math.max(count.most, (count.running += 1));
      await tick();
      count.running -= 1;
      count.done += 1;
    };
    await jobs.each(numbers(4), async () => jobs.each(numbers(5), async () => jobs.run({}, read)));
    expect(count).toEqual({ running: 0, most: 3, done: 20 });
  });

  it('never count a range as reached while an earlier one is under way', async () => {
    const reached: number[] = [];
    const ended: number[] = [];
    const work = async (item: number) => {
      while (item === 1 && !ended.includes(4)) await tick();
      if (item === 1) throw new Error('stopped');
      ended.push(item);
    };
    await expect(jobsOf({ jobs: 2 }).each(numbers(5), work, (item) => reached.push(item))).rejects.toThrow('stopped');
    expect({ ended, reached }).toEqual({ ended: [0, 2, 3, 4], reached: [0] });
  });

  it('wait for the rate, and an error ends that wait', async () => {
    const jobs = jobsOf({ jobs: 2, maxRate: 1 });
    const begun: number[] = [];
    const read = async (item: number) => {
      begun.push(item);
      await tick();
      throw new Error('deposed');
    };
    const all = jobs.each(numbers(3), async (item) => jobs.run({ rows: 2 ** 40 }, async () => read(item)));
    await expect(all).rejects.toThrow('deposed');
    expect(begun).toEqual([0]);
  });

  it('have a session each, and use it again', async () => {
    let opened = 0;
    const open = (): Sql => {
      const session = (opened += 1);
      return { query: async () => tick([{ session }]), close: () => (opened -= 1) };
    };
    const pool = openPool(open);
    const ask = async (port: number) => (await pool.query({ host: 'a', port }, '', { deadline: 1 }))[0]?.['session'];
    expect([...(await Promise.all([1, 1, 2].map(ask))), await ask(1)]).toEqual([1, 2, 1, 1]);
    pool.close();
    expect(opened).toBe(0);
  });
});

describe('the limits on the load', () => {
  it('come from the flags, else from the variables', () => {
    const variables = { PGRAFT_VERIFY_JOBS: '8', PGRAFT_VERIFY_MAX_RATE: '1G' };
    expect(loadOf({}, { PGRAFT_VERIFY_JOBS: '' })).toEqual({ jobs: 2, maxRate: undefined });
    expect(loadOf({}, variables)).toEqual({ jobs: 8, maxRate: 1024 ** 3 });
    expect(loadOf({ jobs: '1', maxRate: '50MB' }, variables)).toEqual({ jobs: 1, maxRate: 50 * 1024 ** 2 });
  });

  it.each(['', '0', '-1', '1.5', '65', 'all'])('refuse %j jobs', (jobs) => {
    expect(() => loadOf({ jobs }, {})).toThrow(`--jobs is "${jobs}"; give a whole number from 1 to 64`);
  });

  it.each(['50', '0MB', '1.5GB', 'fast'])('refuse a rate of %j', (rate) => {
    expect(() => loadOf({}, { PGRAFT_VERIFY_MAX_RATE: rate })).toThrow(`PGRAFT_VERIFY_MAX_RATE is "${rate}"; give`);
  });

  it('leave half of the free connections to the clients, and always allow one job', () => {
    expect([jobsWithin(96, 64), jobsWithin(96, 2), jobsWithin(0, 2)]).toEqual([16, 2, 1]);
  });
});

describe('the estimate', () => {
  it("counts the later steps and what earlier runs have done, at this run's speed", () => {
    let now = 0;
    const estimate = new Estimate({ jobs: 1 }, () => now);
    estimate.before = 0.5;
    estimate.expect({ rows: 100 }, 'first');
    estimate.expect({ rows: 400 }, 'second');
    estimate.begin('first');
    expect(estimate.text()).toBe('50% done');
    now = 1_200_000;
    estimate.spend({ rows: 100 });
    expect(estimate.text()).toBe('60% done, about 1h 20m left');
  });

  it('of a review grows with the size, and with a limit on the rate', () => {
    expect(durationText(1024 ** 2, { jobs: 2 })).toBe('about 1m');
    expect(durationText(1024 ** 4, { jobs: 2 })).toBe('about 17h 4m');
    expect(durationText(1024 ** 4, { jobs: 2, maxRate: 50 * 1024 ** 2 })).toBe('about 1d 10h');
  });
});
