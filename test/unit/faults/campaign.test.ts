import { describe, expect, it } from 'vitest';
import { alarmsIn, recycledIn, subscriptionErrorsIn } from '../../faults/campaign/alarms.js';
import { checkOf, contentQuery, idsFrom } from '../../faults/campaign/contents.js';
import { Deliveries } from '../../faults/campaign/deliveries.js';
import { mutantNames, mutatedFiles } from '../../faults/campaign/mutants.js';
import { despiteFailovers } from '../../faults/campaign/own-failovers.js';
import { Totals } from '../../faults/campaign/totals.js';
import type { Status } from '../../faults/fault-cluster.js';

const at = (second: number, text: string) => `2026-01-01T00:00:0${second}.123456789Z ${text}`;

describe("a server's log in a campaign", () => {
  it.each([
    'LOG:  pgraft: its WAL is damaged at 0/5000028 and goes on to 0/9000000, so it cannot be promoted',
    'pgraft-node: its Raft state is lost: its files are damaged: short read',
    'PANIC:  could not locate a valid checkpoint record',
    'LOG:  startup process (PID 41) was terminated by signal 11: Segmentation fault',
  ])('must not say "%s"', (text) => {
    expect(alarmsIn([at(1, 'LOG:  redo starts'), at(2, text)].join('\n'), [])).toEqual([at(2, text)]);
  });

  it('may tell of a kill and of a full disk', () => {
    const lines = ['was terminated by signal 9: Killed', 'PANIC:  could not write to file: No space left on device'];
    expect(alarmsIn(lines.map((text) => at(1, text)).join('\n'), [])).toEqual([]);
  });

  it('may say anything between a power cut and the end of its processes, and only then', () => {
    const lines = [1, 3, 5].map((second) => at(second, 'PANIC:  could not fdatasync file: Input/output error'));
    const outage = { from: new Date('2026-01-01T00:00:02Z'), until: new Date('2026-01-01T00:00:04Z') };
    expect(alarmsIn(lines.join('\n'), [outage])).toEqual([lines[0], lines[2]]);
  });

  it('may quote what a server said while it had no disk, but not say so itself', () => {
    const panic = 'PANIC:  could not fsync file "pg_replslot/clone.tmp": Input/output error';
    const lines = [at(1, `pgraft-node: copies the data of db:5432, again (${panic})`), at(2, `[115] ${panic}`)];
    expect(alarmsIn(lines.join('\n'), [])).toEqual([lines[1]]);
  });

  it("tells a subscription's error for lack of room from a client's, and from a worker that stops to wait", () => {
    const short = 'the disk of server replica1 is short of room';
    const [detail, context] = [
      'DETAIL:  That disk has 60 MB free.',
      'CONTEXT:  processing remote data for origin "pg_1"',
    ];
    const errorsIn = (...lines: string[]) => subscriptionErrorsIn(lines.map((line) => at(1, `[7] ${line}`)).join('\n'));
    expect(errorsIn(`ERROR:  ${short}`, detail, context)).toEqual([short]);
    const stops = 'FATAL:  pgraft: this worker stops until there is more room on the disks';
    expect(errorsIn(`ERROR:  ${short}`, detail, 'STATEMENT:  INSERT', stops, context)).toEqual([]);
  });

  it('tells how many segments were recycled', () => {
    const line = (count: number) =>
      `checkpoint complete: 0 WAL file(s) added, 3 removed, ${count} recycled; write=0.1 s`;
    expect(recycledIn([line(8), line(11)].join('\n'))).toBe(19);
  });
});

describe('a campaign', () => {
  it('goes on until it has reached every goal', () => {
    const totals = Object.assign(new Totals(), { promotions: 600, walBytes: 29 * 1024 ** 3 });
    expect(totals.reach({ promotions: 600 }, 1)).toBe(true);
    expect(totals.reach({ promotions: 600, wal: 30 }, 1)).toBe(false);
    expect(totals.reach({ powerCuts: 1 }, 1)).toBe(false);
    expect([44, 45].map((minutes) => totals.reach({ minutes: 45 }, minutes))).toEqual([false, true]);
  });

  it.each(mutantNames)('can make the mutant %s of the present sources', (name) => {
    expect(mutatedFiles(name).size).toBeGreaterThan(0);
  });
});

describe('a check of tables', () => {
  it('names each one that holds something else, or was not read', () => {
    const tables = ['a', 'b', 'c'].map((name) => ({ name, query: contentQuery(name), content: idsFrom(3, 4) }));
    const found = [
      { name: 'a', content: '4 rows whose ids add up to 18' },
      { name: 'b', content: '2 rows whose ids add up to 8' },
    ];
    expect(checkOf(tables).wrongIn(found)).toEqual([
      'has in table b 2 rows whose ids add up to 8, instead of 4 rows whose ids add up to 18',
      'has in table c nothing, instead of 4 rows whose ids add up to 18',
    ]);
  });
});

describe("a slot's consumer", () => {
  /** Six rows were sent. */
  function after(acknowledged: number[], delivered: number[]): Deliveries {
    const deliveries = new Deliveries();
    while (deliveries.send() < 6);
    for (const id of acknowledged) deliveries.acknowledge(id);
    for (const id of delivered) deliveries.deliver(id);
    return deliveries;
  }

  it('may get a row twice, and an unacknowledged one or not', () => {
    expect(after([1, 4], [1, 2, 1, 2, 4, 5]).settle(4)).toEqual({ got: [1, 2, 4, 5], missed: [] });
  });

  it('has missed an acknowledged row once it has passed it', () => {
    const deliveries = after([1, 2, 3, 4, 5], [1, 3]);
    expect(deliveries.settle(2)).toEqual({ got: [1, 3], missed: [2] });
    for (const id of [3, 5, 6]) deliveries.deliver(id);
    expect(deliveries.settle(5)).toEqual({ got: [5, 6], missed: [4] });
  });

  it('is owed by a new slot only the rows after it', () => {
    const deliveries = after([1, 2, 3], [1]);
    deliveries.beginAgain();
    for (const id of [6, deliveries.send()]) deliveries.acknowledge(id);
    expect(deliveries.settle(7)).toEqual({ got: [1], missed: [7] });
  });
});

describe('a check that throws', () => {
  /** @returns how often a check ran that always throws, if a promotion comes with each of its first `failovers` runs */
  async function runsWith(failovers: number): Promise<number> {
    let runs = 0;
    const status = () => ({ writable: true, promotion_term: Math.min(runs, failovers) }) as Status;
    const check = async () => Promise.reject(new Error(`run ${++runs}`));
    await expect(despiteFailovers({ statuses: async () => Promise.resolve([status()]) }, check)).rejects.toThrow('run');
    return runs;
  }

  it('is repeated only after a failover, and at most twice', async () => {
    expect([await runsWith(0), await runsWith(1), await runsWith(9)]).toEqual([1, 2, 3]);
  });
});
