import { expect, it } from 'vitest';
import type { Sql, SqlRow } from '../../../../scripts/access/sql.js';
import { problemsOf } from '../../../../scripts/status/health.js';
import { readHeartbeat } from '../../../../scripts/status/heartbeat.js';
import { remarksOf } from '../../../../scripts/status/remarks.js';
import { shortStatus } from '../../../../scripts/status/short-status.js';
import { statusPage } from '../../../../scripts/status/status-page.js';
import { healthyView } from '../fakes.js';

const view = healthyView(2);
const now = Date.parse(view.takenAt) / 1000;
const headOf = (revision: number) => `{"name":"heartbeat","revision":${revision},"value":{`;
const server = (...lines: string[]) => ({
  variable: 'PGRAFT_HEARTBEAT_URL',
  head: headOf(2),
  report: lines.length === 0 ? null : `${lines.join('\n')}\n`,
  now,
});

async function read(primary: SqlRow, standby: SqlRow) {
  const sql: Sql = {
    query: async ({ port }) => Promise.resolve([port === 5432 ? primary : standby]),
    close: () => undefined,
  };
  return readHeartbeat(sql, view, 1_000, (_, problem) => expect.unreachable(problem));
}

it('the status has no heartbeat of servers that declare none, such as those of a release', async () => {
  const released = { variable: null, head: null, report: null, now };
  expect(await read(released, released)).toBeUndefined();
  expect(statusPage(view)).not.toContain('Heartbeat');
});

it("it shows the last call, also a former primary's, and the primary's faults, which change no verdict", async () => {
  const heartbeat = await read(
    server(`checked=${now}`, 'caller=yes', 'fault=one', 'fault=two'),
    server(`checked=${now}`, `called=${now - 200}`, 'caller=yes'),
  );
  expect(statusPage({ ...view, heartbeat })).toMatch(
    /=== Heartbeat ===\nLast call: .* UTC \(3m 20s ago\), by pgraft-replica1\nCalls: none at present\n- one\n- two\n/,
  );
  expect(problemsOf({ ...view, heartbeat })).toEqual([]);
});

it('the short status says why no call arrives, and nothing of calls that do', async () => {
  const viewWith = async (...lines: string[]) => ({
    ...view,
    heartbeat: await read(server(`checked=${now}`, 'caller=yes', ...lines), server()),
  });
  const stopped = await viewWith('fault=one', 'fault=two');
  const remark = 'no call of the heartbeat arrives at present: one; two';
  expect(remarksOf(stopped)).toEqual([...remarksOf(view), remark]);
  expect(shortStatus(stopped)).toBe(shortStatus(view).replace('\n', `\nWarning: ${remark}\n`));
  expect(shortStatus(await viewWith(`called=${now}`))).toBe(shortStatus(view));
});

it.each([
  [30, []],
  [100, [expect.stringContaining('it is not known whether the heartbeat makes its calls') as string]],
])('a new primary without a report, %i s after the last call, gives the warnings %j', async (seconds, warnings) => {
  const heartbeat = await read(server(), server(`checked=${now}`, `called=${now - seconds}`));
  expect(remarksOf({ ...view, heartbeat })).toEqual([...remarksOf(view), ...warnings]);
});

it.each([
  [server(`checked=${now - 15}`, `called=${now - 15}`, 'caller=yes'), /^$/],
  [server(`checked=${now - 100}`, `called=${now - 100}`, 'caller=yes'), /has not reported a check/],
  [server(`checked=${now}`), /has not reported a check/],
  [server(), /has not reported a check/],
  [{ ...server(), head: null }, /pgraft-primary has no URL/],
  [server(`checked=${now}`, 'revision=2', `called=${now}`, 'caller=yes'), /^$/],
  [server(`checked=${now}`, 'revision=1', `called=${now}`, 'caller=yes'), /has not reported a check/],
  [{ ...server(`checked=${now}`, `called=${now}`, 'caller=yes'), head: headOf(1) }, /lacks the newest URL/],
])('it claims calls only on a recent word of the primary: %j', async (primary, reason) => {
  expect((await read(primary, server(`checked=${now}`)))?.stopped.join()).toMatch(reason);
});
