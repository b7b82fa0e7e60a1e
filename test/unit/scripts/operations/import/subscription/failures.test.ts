import { describe, expect, it } from 'vitest';
import {
  failuresIn,
  failureText,
  isUnconnected,
  lastingFailure,
  type Failure,
} from '../../../../../../scripts/operations/import/subscription/failures.js';

const time = '2026-01-10T04:00:00.000000000Z';
const line = (pid: number, text: string) => ({ time, text: `2026-01-10 04:00:00.000 UTC [${pid}] ${text}` });
const applyStarts = (pid: number, name = 'ours') =>
  line(pid, `LOG:  logical replication apply worker for subscription "${name}" has started`);

describe('the log', () => {
  it('tells the table of an error, and keeps the values of its row to itself', () => {
    const failures = failuresIn(
      [
        applyStarts(7),
        line(7, 'ERROR:  duplicate key value violates unique constraint "users_pkey"'),
        line(7, 'DETAIL:  Key (mail)=(ann@example.com) already exists.'),
        { time, text: '\tand a second line of the detail' },
        line(
          7,
          'CONTEXT:  processing remote data for replication origin "pg_1" during message type "INSERT" for replication target relation "public.users" in transaction 9, finished at 0/1',
        ),
      ],
      'ours',
    );
    expect(failures.map(failureText)).toEqual([
      'duplicate key value violates unique constraint "users_pkey" (table public.users)',
    ]);
  });

  it('tells which table a worker was copying, and all lines of its error', () => {
    const failures = failuresIn(
      [
        line(
          8,
          'LOG:  logical replication table synchronization worker for subscription "ours", table "a b" has started',
        ),
        line(8, 'ERROR:  could not connect to the publisher: Connection refused'),
        { time, text: '\t\tIs the server running?' },
      ],
      'ours',
    );
    expect(failures.map(failureText)).toEqual([
      'could not connect to the publisher: Connection refused Is the server running? (table a b)',
    ]);
    expect(failures[0]?.target).toBeUndefined();
  });

  it('has no failure in the errors of clients and of other subscriptions, or in a worker that was ended', () => {
    const lines = [
      applyStarts(7),
      line(7, 'FATAL:  terminating logical replication worker due to administrator command'),
      line(7, 'app@app ERROR:  division by zero'),
      applyStarts(7, 'theirs'),
      line(7, 'ERROR:  duplicate key'),
    ];
    expect(failuresIn(lines, 'ours')).toEqual([]);
  });
});

it.each([
  ['could not connect to the publisher: Connection refused', true],
  ['apply worker for subscription "ours" could not connect to the publisher: Connection refused', true],
  ['could not start WAL streaming: ERROR:  replication slot "s" does not exist', false],
])('knows from the words of PostgreSQL 17 and 18 whether a worker has failed to connect: %s', (message, expected) => {
  expect(isUnconnected({ time: 0, message })).toBe(expected);
});

describe('a failure lasts', () => {
  const at = (seconds: number[], own: Omit<Failure, 'time'>) => seconds.map((one) => ({ ...own, time: one * 1000 }));

  it('once a change has failed twice', () => {
    const failure = { message: 'duplicate key', target: 'public.users' };
    expect(lastingFailure(at([0], failure))).toBeUndefined();
    expect(lastingFailure(at([0, 5], failure))).toMatchObject(failure);
  });

  it('once another error has recurred for twenty seconds', () => {
    const failure = { message: 'could not connect to the publisher' };
    expect(lastingFailure(at([0, 5, 10, 15], failure))).toBeUndefined();
    expect(lastingFailure(at([0, 20], failure))).toMatchObject(failure);
    expect(lastingFailure([...at([0], failure), ...at([20], { ...failure, copying: 'users' })])).toBeUndefined();
  });

  it('only after the old server has had its time to release the slot of a dead primary', () => {
    const failure = { message: 'could not start WAL streaming: ERROR:  replication slot "s" is active for PID 9' };
    expect(lastingFailure(at([0, 65], failure))).toBeUndefined();
    expect(lastingFailure(at([0, 95], failure))).toBeDefined();
  });

  it('never for lack of a second worker, because the first one copies the tables', () => {
    const failures = failuresIn([line(7, 'WARNING:  out of background worker slots')], 'ours');
    expect(failures).toHaveLength(1);
    expect(lastingFailure(failures.flatMap((failure) => at([0, 300], failure)))).toBeUndefined();
  });
});
