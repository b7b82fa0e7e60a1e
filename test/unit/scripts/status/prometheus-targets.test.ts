import { describe, expect, it } from 'vitest';
import type { ClusterObjects } from '../../../../scripts/access/docker.js';
import { prometheusTargets } from '../../../../scripts/status/prometheus-targets.js';
import { machinesIn } from '../fake-machines.js';
import { container } from '../fakes.js';

const exporter = { container: 'pgraft-exporter', status: 'running', host: '127.0.0.1', port: 9999 };

/** Each as its job, its instance and the URL that Prometheus asks. */
function scraped(objects: Partial<ClusterObjects>, inside = false) {
  const all = { containers: [container(1, { healthPort: 8100 })], volumes: [], networks: [], ...objects };
  const { groups, omissions } = prometheusTargets('pgraft', all, inside);
  expect(groups.filter(({ labels }) => labels['cluster'] !== 'pgraft')).toEqual([]);
  const lines = groups.map(({ targets, labels: { job, instance, __metrics_path__: path, __param_target: target } }) =>
    [job, instance, `${targets.join()}${path ?? '/metrics'}${target ? `?target=${target}` : ''}`].join(' '),
  );
  return [...lines, ...omissions];
}

describe('the targets of Prometheus', () => {
  it.each([
    [false, '127.0.0.1:8100', '127.0.0.1:9999'],
    [true, 'pgraft-primary:8008', 'pgraft-exporter:9187'],
  ])('on one machine, from a container: %s', (inside, server, metrics) => {
    expect(scraped({ exporter }, inside)).toEqual([
      `pgraft pgraft-primary ${server}/metrics`,
      `pgraft-postgres pgraft-primary ${metrics}/probe?target=pgraft-primary`,
      `pgraft-disk pgraft-exporter ${metrics}/metrics`,
    ]);
  });

  it('with hosts include a machine that is down, but none that goes', () => {
    const machines = machinesIn({ 1: 'active', 2: 'lost', 3: 'leaving', 4: 'active' });
    expect(scraped({ machines, exporter })).toEqual([
      'pgraft pgraft-primary 192.0.2.1:8100/metrics',
      'pgraft pgraft-replica3 192.0.2.4:8100/metrics',
      'pgraft-postgres pgraft-primary 192.0.2.1:9999/probe?target=192.0.2.1',
      'pgraft-postgres pgraft-replica3 192.0.2.4:9999/probe?target=192.0.2.4',
      'pgraft-disk pgraft-exporter-1 192.0.2.1:9999/metrics',
      'pgraft-disk pgraft-exporter-4 192.0.2.4:9999/metrics',
    ]);
  });

  it('leave out what it cannot reach, and name the setting', () => {
    expect(scraped({ machines: machinesIn({ 1: 'active' }), exporter: { ...exporter, isOnLoopback: true } })).toEqual([
      'pgraft pgraft-primary 192.0.2.1:8100/metrics',
      expect.stringContaining('set bindAddress to "machine"'),
    ]);
    expect(scraped({ containers: [container(1)] })).toEqual([expect.stringContaining('set healthPort')]);
  });
});
