import { describe, expect, it } from 'vitest';
import type { Pressure } from '../../../../scripts/access/view-details.js';
import { problemsOf, problemsOfMembers } from '../../../../scripts/status/health.js';
import { remarksOf } from '../../../../scripts/status/remarks.js';
import { statusPage } from '../../../../scripts/status/status-page.js';
import { healthyView } from '../fakes.js';

const gibibyte = 1024 ** 3;
const free = (size: number) => ({ volume: { freeBytes: size * gibibyte, sizeBytes: 100 * gibibyte } });
const clone = (needed: number, data: number) => ({
  clone: { neededBytes: needed * gibibyte, dataBytes: data * gibibyte },
});
const idle = {
  ...{ archiving: null, wal: { bytes: 1, expected: gibibyte, maximum: gibibyte }, slots: [], prepared: [] },
  ...{ transaction: null, replay: null, transactionAge: 1_234_567, ...free(50) },
};

const viewOf = (...servers: Partial<Pressure>[]) => ({
  ...healthyView(3),
  pressures: servers.map((changes, index) => ({ ...idle, id: index + 1, ...changes })),
});

describe('the status', () => {
  it("shows each server's free space and transaction age, also beside an older image", () => {
    const page = statusPage(viewOf({}, { volume: null }));
    expect(page).toMatch(/pgraft-primary +: 50(\.0)? GiB of 100(\.0)? GiB free, transaction age 1,234,567/);
    expect(page).toContain('pgraft-replica1 : free space not known, transaction age 1,234,567');
  });

  it('is not healthy while writes fail below the floor, but blames no member', () => {
    const view = viewOf({ belowFloor: 2 }, { belowFloor: null, ...free(0.05) });
    expect(problemsOf(view)).toEqual([
      expect.stringMatching(/^writes fail .* disk of pgraft-replica1 .* drop or truncate a table.* grow the disk/),
    ]);
    expect(problemsOfMembers(view)).toEqual([]);
    expect(problemsOf(viewOf({ belowFloor: 2 }, {})).join()).toContain('pgraft-replica1 has yet to receive and replay');
  });

  it('stays healthy although a clone would not fit', () => {
    expect(problemsOf(viewOf(clone(51, 40), clone(91, 40)))).toEqual([]);
  });

  it.each<[string, Partial<Pressure>[], RegExp[]]>([
    ['nothing at a tenth of the disk', [free(10), { volume: null, advisedBuffers: null }], []],
    ['each disk below that', [free(9), {}, free(0)], [/^pgraft-primary: its disk has 9/, /^pgraft-replica2: its disk/]],
    ['a subscription that waits', [{ waitingSubscriptions: ['feed'] }], [/^the subscription feed waits for more room/]],
    ['nothing while a clone fits beside the data', [clone(50, 40), { clone: null }], []],
    [
      'the servers whose clone would take the place of their data, once',
      [clone(51, 40), clone(50, 40), clone(90, 40)],
      [
        /^pgraft-primary, pgraft-replica2: a clone would not fit beside .* <server> --in-place.*; 40(\.0)? GiB more free/,
      ],
    ],
    ['a clone that would not fit at all', [{}, clone(91, 40)], [/^pgraft-replica1: .* even in place .* stays down/]],
    ['nothing below a billion transactions', [{ transactionAge: 999_999_999 }], []],
    ['a higher age once', [{ transactionAge: 1.1e9 }, { transactionAge: 1.2e9 }], [/age is 1,200,000,000.*vacuum/]],
    [
      'the buffers that fit the smallest machine',
      [{ advisedBuffers: 16_000 }, { advisedBuffers: 4_000 }, { advisedBuffers: 8_000 }],
      [/write into postgresSettings: "shared_buffers": "4000MB"$/],
    ],
  ])('remarks on %s', (_, servers, expected) => {
    expect(remarksOf(viewOf(...servers))).toEqual(expected.map((one): unknown => expect.stringMatching(one)));
  });
});
