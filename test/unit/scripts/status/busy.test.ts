import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Docker } from '../../../../scripts/access/docker.js';
import { readExistingCluster } from '../../../../scripts/access/read.js';
import type { Sql } from '../../../../scripts/access/sql.js';
import { primaryOf } from '../../../../scripts/access/view.js';
import { planSwitchover } from '../../../../scripts/operations/leader/switchover-plan.js';
import { problemsOf } from '../../../../scripts/status/health.js';
import { statusJson, statusPage } from '../../../../scripts/status/status-page.js';
import { fakeLive } from '../fake-cluster.js';
import { failed, ok } from '../fakes.js';

const names = ['primary', 'replica1', 'replica2'];

/** What the leader's consensus worker answers, by path. */
function bodies({ state = 'running', lag = 0 }: { state?: string; lag?: number | null } = {}) {
  const members = names.map((name, index) => ({ node: index + 1, name, voter: true, heard: true, lag: 0 }));
  return {
    '/patroni': JSON.stringify({ state, xlog: { location: 2 ** 32 }, timeline: 2, database_system_identifier: '7' }),
    '/overview': JSON.stringify({
      ...{ server: { node: 1, role: 'primary', writable: true }, term: 1, quorum: true },
      members: members.map((member) => (member.node === 3 ? { ...member, lag } : member)),
    }),
    '/metrics': '# HELP\npgraft_synchronous_in_force 1\npgraft_raft_leader_id 1\n',
  };
}

/** Runs what docker exec would, beside a worker at an address of its own, as on a machine of `hosts`. */
async function workerWith(answers: Readonly<Record<string, string>>): Promise<Docker['exec']> {
  const server = createServer(({ url = '' }, response) => response.end(answers[url]));
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const env = { ...process.env, PGRAFT_HEALTH_ADDRESS: `127.0.0.1:${(server.address() as AddressInfo).port}` };
  return async (_, [program = '', ...args]) =>
    program === 'bash' ? ok((await promisify(execFile)(program, args, { env })).stdout) : failed('not asked');
}

const withoutHttp: Docker['exec'] = async () => Promise.resolve(failed('Connection refused'));

/** @param full ids of the servers without a free connection; node 1 leads */
async function viewWith(full: readonly number[], exec: Docker['exec'], askWorker = true) {
  const { opened } = fakeLive(3, async () => Promise.resolve(undefined));
  const sql: Sql = {
    close: () => undefined,
    async query(endpoint, ...question) {
      if (full.includes(endpoint.port - 5431)) throw Object.assign(new Error('too many clients'), { code: '53300' });
      return (await opened.sql?.query(endpoint, ...question)) ?? [];
    },
  };
  const read = await readExistingCluster({ ...opened, sql, docker: { ...opened.docker, exec } }, { askWorker });
  const view = { ...read, members: read.members.map((member) => ({ ...member, lastHeartbeatMs: 1 })) };
  return { view, json: JSON.parse(statusJson(view)) as unknown, page: statusPage(view) };
}

const isFull: unknown = expect.stringMatching(/^pgraft-\w+: it has no free connection .*; could not check /);

describe('a primary without a free connection', () => {
  it('is shown as its worker tells, neither healthy nor down', async () => {
    const { json, page } = await viewWith([1], await workerWith(bodies()));
    expect(json).toMatchObject({
      ...{ healthy: false, problems: [isFull], leader: 1, primary: 1, down: [], quorum: { up: 3 } },
      synchronous: { needed: 1, standbys: ['replica1', 'replica2'], inForce: true },
    });
    expect(page).toContain('busy (primary; it has no free connection');
    expect(page).toContain('primary, timeline 2, LSN 1/0');
    expect(page.match(/lag at least 0 B, streaming \(quorum\)/g)).toHaveLength(2);
  });

  it('still tells of a standby that does not stream', async () => {
    const { json } = await viewWith([1], await workerWith(bodies({ lag: null })));
    const problems = [isFull, 'pgraft-replica2: confirms no commit of pgraft-primary'];
    expect(json).toMatchObject({ problems, failover: { safe: false } });
  });

  it('is not taken for running if its worker says otherwise', async () => {
    const { json } = await viewWith([1], await workerWith(bodies({ state: 'starting' })));
    expect(json).toMatchObject({ primary: null, down: [{ id: 1 }] });
  });

  it('is the reason why a switchover changes nothing', async () => {
    for (const exec of [await workerWith(bodies()), withoutHttp]) {
      const { view } = await viewWith([1], exec);
      expect(() => planSwitchover(view)).toThrow(/cannot be asked.*no free connection.*; nothing was changed$/);
    }
  });

  it('is no primary for a command that needs to know more than its worker tells', async () => {
    expect(primaryOf((await viewWith([1], await workerWith(bodies()), false)).view)).toBeUndefined();
  });
});

describe('in a release without HTTP', () => {
  it('the followers tell that the full server leads', async () => {
    const { json, page } = await viewWith([1], withoutHttp);
    const problems = ['pgraft-primary leads, and whether it accepts writes is not known', isFull];
    expect(json).toMatchObject({ problems, leader: 1, down: [], quorum: { up: 3 } });
    expect(page).not.toContain('not streaming');
  });

  it('nothing is claimed if all are full', async () => {
    const { view, page } = await viewWith([1, 2, 3], withoutHttp);
    expect(problemsOf(view)).toEqual(['no server could be asked, so the leader is not known', isFull, isFull, isFull]);
    expect(page).toContain('Leader: not known');
    expect(page).not.toMatch(/writes wait|no majority|down/);
  });
});
