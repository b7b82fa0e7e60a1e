import { describe, expect, it } from 'vitest';
import { messageOf } from '../../../../../scripts/lib/errors.js';
import { parseAddress } from '../../../../../scripts/operations/import/address.js';
import type { OldRecord } from '../../../../../scripts/operations/import/old-changes.js';
import { nextStep, type Form, type Progress } from '../../../../../scripts/operations/import/progress.js';

const id = '0123456789abcdef';
const otherId = '01234567ffffffff';
const run = { id, address: parseAddress('postgresql://old/shop'), database: 'shop' };
const record = (more: Partial<OldRecord>): OldRecord => ({
  ...{ id, cluster: 'east', into: 'shop', way: 'dump', asSuperuser: false, undo: [], reopen: [] },
  ...more,
});
const lockedOut = (way: OldRecord['way']) => ({ record: record({ way, reopen: ['open'] }), isClosed: true });
const following = { record: record({ way: 'subscription' }), stagings: [{ id, isSubscribed: true }] };
const stagings = [{ id, isSubscribed: false }];
const commit = { oid: '1', totals: { tables: 1, rows: 1, sequences: 0 } };

function outcome(form: Form, given: Partial<Progress>): string {
  try {
    return nextStep(form, run, { record: undefined, isClosed: false, stagings: [], commit: undefined, ...given });
  } catch (error) {
    return messageOf(error);
  }
}

const [begin, resume, swap, finish] = [/^begin$/, /^resume$/, /^swap$/, /^finish$/];
const byDump = /by a dump is unfinished/;
const bySubscription = /by a subscription is unfinished/;
const interrupted = /cut-over was interrupted/;
const all = (says: RegExp) => [says, says, says];

describe('what a dump, --subscribe and --cut-over do', () => {
  it.each<[string, Partial<Progress>, RegExp[]]>([
    ['at first', {}, [begin, begin, /with --subscribe first/]],
    ['after a killed dump', { ...lockedOut('dump'), stagings }, [begin, byDump, byDump]],
    [
      'after a kill before the subscription existed',
      { record: following.record, stagings },
      [bySubscription, begin, /with --subscribe first/],
    ],
    ['while a subscription follows', following, [bySubscription, resume, resume]],
    ['after a killed cut-over', { ...following, ...lockedOut('subscription') }, [bySubscription, interrupted, resume]],
    [
      'after a cut-over that has ended its subscription',
      { ...lockedOut('subscription'), stagings },
      [bySubscription, interrupted, swap],
    ],
    [
      'after the loss of the copy',
      lockedOut('subscription'),
      [bySubscription, interrupted, /reopen it with --abandon/],
    ],
    [
      'after such a cut-over, and a reopening by hand',
      { ...lockedOut('subscription'), isClosed: false, stagings },
      [bySubscription, begin, /with --subscribe first/],
    ],
    ['after the commit point', { ...lockedOut('dump'), commit }, all(finish)],
    ['when only the mark of the commit is left', { isClosed: true, commit }, all(finish)],
    ['after a finished import', { isClosed: true }, all(/may be out of date.*"shop" CONNECTION LIMIT -1; COMMIT;$/)],
    [
      'while the old database is imported elsewhere',
      { record: record({ id: otherId, cluster: 'west', into: 'store' }) },
      all(/into database store of cluster west is unfinished/),
    ],
    [
      'while another database is imported here',
      { stagings: [{ id: otherId, isSubscribed: true }] },
      all(/another database into shop is unfinished/),
    ],
  ])('%s', (_, progress, expected) => {
    const outcomes = (['dump', 'subscribe', 'cut-over'] as const).map((form) => outcome(form, progress));
    expect(outcomes).toEqual(expected.map((says) => expect.stringMatching(says) as unknown));
  });
});
