import { describe, expect, it } from 'vitest';
import { containersOf, readContainers } from '../../../../scripts/status/docker.js';
import { exporterLine } from '../../../../scripts/status/sidecars.js';
import { problemsOf } from '../../../../scripts/status/health.js';
import { remarksOf } from '../../../../scripts/status/remarks.js';
import { healthyView } from '../fakes.js';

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
