import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { DockerOutcome } from '../../../../scripts/access/docker-errors.js';
import type { Live } from '../../../../scripts/access/open.js';
import { readCluster } from '../../../../scripts/access/read.js';
import type { SqlRow } from '../../../../scripts/access/sql.js';
import { problemsOf } from '../../../../scripts/status/health.js';
import { readStatus } from '../../../../scripts/status/read-status.js';
import { remarksOf } from '../../../../scripts/status/remarks.js';
import { statusPage } from '../../../../scripts/status/status-page.js';
import { container, dockerAnswering, failed, healthyView, ok, withNode } from '../fakes.js';
import { followingView } from './following-view.js';
import { byParts } from '../fake-joint-query.js';

vi.mock('../../../../scripts/access/read.js', { spy: true });

const calm = { archiving: null, slots: [], prepared: [], transaction: null, replay: null };
/** By a part of the query: the answers of a server without backups, marker or verification, as the released ones. */
const answers: Readonly<Record<string, SqlRow[]>> = {
  pg_ls_waldir: [{ ...calm, wal: { bytes: 1, expected: 1, maximum: 1 } }],
  has_gaps: [{ wanted: false }],
  'as marked': [{ marked: false }],
  'as text': [{ text: null }],
};
const judged = [
  ['WAL archiving and backlogs', 'pg_ls_waldir'],
  ['the backups', 'has_gaps'],
  ['whether the declared backups are on', 'isIdle'],
  ['data protection', 'as marked'],
  ['the last verification of the data', 'as text'],
  ['the access rules', 'hba_file'],
  ['whether the indexes fit the processor architecture', 'isChanged'],
];

interface Trouble {
  /** The primary fails so many of the queries that contain one of `parts`. */
  readonly slow?: { readonly parts: readonly string[]; readonly failures: number; readonly code?: string };
  readonly rows?: typeof answers;
  readonly exec?: (deadline: number) => DockerOutcome;
}

async function statusWith({ slow, rows, exec = () => ok() }: Trouble = {}) {
  let failures = 0;
  const sql = byParts({
    query: async ({ port }, text) => {
      if (port === 5432 && slow?.parts.some((part) => text.includes(part)) === true && failures < slow.failures) {
        failures += 1;
        return Promise.reject(Object.assign(new Error('timed out'), { code: slow.code ?? '57014' }));
      }
      return Object.entries({ ...answers, ...rows }).find(([part]) => text.includes(part))?.[1] ?? [];
    },
    close: () => undefined,
  });
  const query = vi.spyOn(sql, 'query');
  const docker: Live['docker'] = {
    ...dockerAnswering(() => ''),
    objects: async () => Promise.resolve({ containers: [container(1), container(2)], volumes: [], networks: [] }),
    exec: async (_, __, { deadline }) => Promise.resolve(exec(deadline)),
  };
  const view = await readStatus({ prefix: 'pgraft', docker, sql } as Live);
  if (view === undefined) throw new Error('no cluster');
  const statements = [5432, 5433].map((port) => query.mock.calls.filter(([one]) => one.port === port).length);
  return { problems: problemsOf(view), remarks: remarksOf(view), statements, page: statusPage(view) };
}

const never = (...parts: string[]) => ({ slow: { parts, failures: Infinity } });
const unchecked = (text: string): unknown => expect.stringContaining(`pgraft-primary: could not check ${text}`);

beforeEach(() => {
  vi.mocked(readCluster).mockResolvedValue(healthyView(2));
});

describe('the status', () => {
  it('is healthy when the servers say that they have no such thing', async () => {
    expect(await statusWith()).toMatchObject({ problems: [], remarks: [], statements: [1, 1] });
  });

  it.each(judged)('is not healthy without %s', async (subject, part) => {
    expect(await statusWith(never(part))).toMatchObject({
      problems: [unchecked(`${subject}: timed out`)],
      remarks: [],
    });
  });

  it.each(judged)('asks again for %s', async (_, part) => {
    const status = await statusWith({ slow: { parts: [part], failures: 2 } });
    expect(status).toMatchObject({ problems: [], remarks: [] });
  });

  it('reports what the second try finds', async () => {
    const rows = { has_gaps: [{ wanted: true, failure: 'the store is full' }] };
    const { problems } = await statusWith({ slow: { parts: ['has_gaps'], failures: 2 }, rows });
    expect(problems).toContain('backups are failing: the store is full');
  });

  it('takes a damaged record for unknown', async () => {
    const { problems } = await statusWith({ rows: { 'as text': [{ text: '{' }] } });
    expect(problems).toContainEqual(unchecked('the last verification of the data'));
  });

  it.each([
    ['the command fails', failed('no psql'), 'no psql'],
    ['a database cannot be read', ok('absent\tunread\t-\tapp: too many clients\n'), 'database app: too many clients'],
  ])('does not know what the image lacks when %s', async (_, outcome, why) => {
    const { problems } = await statusWith({ exec: () => outcome });
    expect(problems).toEqual([unchecked(`whether the image has what the data needs: ${why}`)]);
    const late = await statusWith({ exec: (deadline) => (deadline < 20_000 ? outcome : ok()) });
    expect(late.problems).toEqual([]);
  });

  it('does not miss a database that was just dropped', async () => {
    const exec = () => ok('absent\tunread\t-\told: database "old" does not exist\n');
    expect(await statusWith({ exec })).toMatchObject({ problems: [], remarks: [] });
  });

  it.each([
    ['differences of settings', 's.boot_val'],
    ['settings that wait for a restart', 'pending_restart'],
    ['recent failovers', 'pgraft_get_events'],
  ])('only remarks that it lacks %s', async (subject, part) => {
    // all together, and then each alone
    expect(await statusWith(never(part))).toMatchObject({
      problems: [],
      remarks: [unchecked(subject)],
      statements: [1 + 12, expect.any(Number)],
    });
  });

  it('asks again only once of a server that has begun to hang', async () => {
    const { statements, problems } = await statusWith({ slow: { parts: [''], failures: Infinity, code: '' } });
    expect(statements[0]).toBe(2);
    expect(problems).toHaveLength(judged.length);
  });

  it('remarks at once while the cluster is unhealthy anyway', async () => {
    const postgres = { accepting: false, problem: 'refused' } as const;
    vi.mocked(readCluster).mockResolvedValue(withNode(healthyView(2), 2, { postgres }));
    expect(await statusWith(never('has_gaps'))).toMatchObject({
      problems: [expect.stringContaining('pgraft-replica1: PostgreSQL does not answer')],
      remarks: [unchecked('the backups')],
      statements: [1 + 12, 0],
    });
  });
});

describe('the status of a standby cluster', () => {
  beforeEach(() => {
    vi.mocked(readCluster).mockResolvedValue(followingView());
  });

  it('has what needs no primary, and no more', async () => {
    const rows = { pg_ls_waldir: [{ ...calm, wal: { bytes: 1, expected: 1, maximum: 1 }, transactionAge: 5 }] };
    const { page, ...status } = await statusWith({ rows });
    expect(status).toEqual({ problems: [], remarks: [], statements: [1, 1] });
    expect(page).toMatch(/=== Standby Cluster ===[^]*=== Storage ===[^]*Version: [^]*Cluster is healthy: a standby/);
    expect(page).not.toMatch(/Raft|Leader|Quorum|Failover|verif/);
  });

  it.each<[string, Trouble]>([
    ['admits no client', { rows: { hba_file: [{ rules: 'closed' }] } }],
    ['could not check data protection', never('as marked')],
    ['which the image lacks', { exec: () => ok('absent\textension\t/lib/vector\textension vector\tvector\n') }],
  ])('is not healthy with: %s', async (problem, trouble) => {
    expect((await statusWith(trouble)).problems).toContainEqual(expect.stringContaining(problem));
  });

  it('does not promise a restart that start leaves out there', async () => {
    const rows = { pending_restart: [{ name: 'shared_buffers', setting: '1', pending: true }] };
    expect((await statusWith({ rows })).page).toMatch(
      /shared_buffers waits for a restart.*once the cluster is promoted/,
    );
  });
});
