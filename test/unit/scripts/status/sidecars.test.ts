import { describe, expect, it } from 'vitest';
import type { Outcome } from '../../../../scripts/lib/shell.js';
import { containersOf, readContainers, type Pooler } from '../../../../scripts/status/docker.js';
import { problemsOf } from '../../../../scripts/status/health.js';
import { remarksOf } from '../../../../scripts/status/remarks.js';
import { exporterLine, poolerLines, readPoolers } from '../../../../scripts/status/sidecars.js';
import { failed, fakeDocker, healthyView, ok } from '../fakes.js';

const pooler = (changes: Partial<Pooler> = {}): Pooler => ({
  container: 'pgraft-rw',
  leads: 'primary',
  status: 'running',
  postgres: { host: '127.0.0.1', port: 6432 },
  address: '172.18.0.9',
  connections: 20,
  ...changes,
});

async function read(poolers: readonly Pooler[], answer: Outcome) {
  return readPoolers(
    fakeDocker([], () => answer),
    { poolers },
    1_000,
  );
}

describe('the poolers on the status page', () => {
  it('are not there when there are none', async () => {
    expect(await read([], ok())).toBeUndefined();
  });

  it('say where they lead', async () => {
    const reads = pooler({ container: 'pgraft-ro', leads: 'standby', postgres: { host: '127.0.0.1', port: 6433 } });
    const views = await read([pooler(), reads], ok('target=pgraft-replica1 pgraft-replica2\nheld=no\n'));
    expect(poolerLines(views ?? [])).toEqual([
      'pgraft-rw : port 6432 for writes, leads to pgraft-replica1, pgraft-replica2',
      'pgraft-ro : port 6433 for reads, leads to pgraft-replica1, pgraft-replica2',
    ]);
    expect(problemsOf({ ...healthyView(3), poolers: views })).toEqual([]);
  });

  it('say that clients wait while there is no server for them', async () => {
    const [line] = poolerLines((await read([pooler()], ok('target=\nheld=no\n'))) ?? []);
    expect(line).toBe('pgraft-rw : port 6432 for writes, clients wait for a server');
  });

  it.each([
    [pooler({ status: 'exited' }), ok(), 'pgraft-rw: the container is exited; npm start starts it'],
    [pooler(), failed('it does not run'), 'pgraft-rw: it does not run; see docker logs pgraft-rw'],
  ])('make a cluster unhealthy when nobody gets in', async (one, answer, problem) => {
    expect(problemsOf({ ...healthyView(3), poolers: await read([one], answer) })).toEqual([problem]);
  });
});

const exporter = { container: 'pgraft-exporter', status: 'running', port: 9187 };

describe('the exporter on the status page', () => {
  it('says where Prometheus finds it', () => {
    expect(exporterLine(exporter)).toBe('pgraft-exporter : port 9187, metrics for Prometheus');
    expect(remarksOf({ ...healthyView(3), exporter })).toEqual([]);
  });

  it('is worth a remark when it does not run: the cluster is healthy without it', () => {
    const view = { ...healthyView(3), exporter: { ...exporter, status: 'exited' } };
    expect(problemsOf(view)).toEqual([]);
    expect(remarksOf(view)).toEqual(['pgraft-exporter: the container is exited; npm start starts it']);
  });
});

describe('what docker inspect says', () => {
  it('tells the exporter from the servers', () => {
    const inspected = (name: string, label: string, port: number) => ({
      Id: name,
      Name: `/${name}`,
      State: { Status: 'running', StartedAt: '', FinishedAt: '' },
      Config: { Labels: { 'pgraft.cluster': 'pgraft', [label]: '1' } },
      HostConfig: { PortBindings: { [`${port}/tcp`]: [{ HostIp: '127.0.0.1', HostPort: `${port}` }] } },
      NetworkSettings: {},
    });
    const found = readContainers(
      JSON.stringify([
        inspected('pgraft-exporter', 'pgraft.exporter', 9187),
        inspected('pgraft-primary', 'pgraft.node', 5432),
      ]),
    );
    expect(found.exporter).toEqual(exporter);
    expect(containersOf(found).map(({ container }) => container)).toEqual(['pgraft-primary', 'pgraft-exporter']);
  });
});
