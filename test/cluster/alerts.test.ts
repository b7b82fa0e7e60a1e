import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { portsInside } from '../../cluster/endpoints.js';
import { monitoringDirectory } from '../support/monitoring-files.js';
import { promtool } from '../support/promtool.js';

describe('the alert PgraftRepeatedFailovers, evaluated by Prometheus', () => {
  /** Each server's term, one value a minute, in promtool's notation. */
  async function expectFiring(terms: readonly string[], { minute, fires }: { minute: number; fires: boolean }) {
    const test = {
      interval: '1m',
      input_series: terms.map((values, index) => ({
        series: `pgraft_raft_term{cluster="pgraft", instance="server${index}"}`,
        values,
      })),
      promql_expr_test: [
        {
          expr: 'count(ALERTS{alertname="PgraftRepeatedFailovers", alertstate="firing", cluster="pgraft"})',
          eval_time: `${minute}m`,
          exp_samples: fires ? [{ labels: '{}', value: 1 }] : [],
        },
      ],
    };
    const input = JSON.stringify({ rule_files: ['/monitoring/alerts.yml'], tests: [test] });
    expect(await promtool('cat >/tmp/test.yml && promtool test rules /tmp/test.yml', input)).toContain('SUCCESS');
  }

  const threeFailovers = ['1 1 2 2 3 3 4+0x40', '1 _ _ 2 3 3 4+0x40', '1 1 2 _ _ 3 4+0x40'];

  it('fires once for three failovers, and ends half an hour later', async () => {
    await expectFiring(threeFailovers, { minute: 7, fires: true });
    await expectFiring(threeFailovers, { minute: 40, fires: false });
  });

  it('is silent for two, also when a new server catches up with the term', async () => {
    await expectFiring(['7 7 8 8 9 9 9 9', '7 7 8 8 9 9 9 9', '_ 0 8 8 9 9 9 9'], { minute: 7, fires: false });
  });
});

describe('the targets of prometheus.yml, as Prometheus labels them,', () => {
  const asShipped = readFileSync(join(monitoringDirectory, 'prometheus.yml'), 'utf8');
  /** As the file's first lines say. */
  const onTheHost = asShipped
    .replace('pgraft-primary:8008', '127.0.0.1:8008')
    .replace('pgraft-replica1:8008', '127.0.0.1:8009')
    .replace('pgraft-replica2:8008', '127.0.0.1:8010')
    .replaceAll('pgraft-exporter:9187', '127.0.0.1:9187');

  it.each(Object.entries({ asShipped, onTheHost }))(
    'have the name of their server in both jobs: %s',
    async (_, file) => {
      for (const job of ['pgraft', 'pgraft-postgres']) {
        const check = `promtool check service-discovery --timeout=7s /tmp/prometheus.yml ${job}`;
        const found = await promtool(`cat >/tmp/prometheus.yml && ${check} 2>/dev/null`, file);
        const targets = JSON.parse(found) as readonly { labels: { instance: string } }[];
        const names = targets.map(({ labels }) => labels.instance);
        expect(names.sort()).toEqual(['pgraft-primary', 'pgraft-replica1', 'pgraft-replica2']);
      }
    },
  );
});

it('prometheus-hosts.yml asks each machine for its own server, under the name of that server', async () => {
  const targetsOf = async (job: string) => {
    const check = `promtool check service-discovery --timeout=7s /monitoring/prometheus-hosts.yml ${job}`;
    const targets = JSON.parse(await promtool(`${check} 2>/dev/null`)) as readonly { labels: Record<string, string> }[];
    return targets.map(({ labels }) => [labels['instance'], labels['__address__'], labels['__param_target']]).sort();
  };
  const machines = Object.entries({
    'pgraft-primary': '10.0.0.1',
    'pgraft-replica1': '10.0.0.2',
    'pgraft-replica2': '10.0.0.3',
  });
  expect(await Promise.all(['pgraft', 'pgraft-postgres', 'pgraft-disk'].map(targetsOf))).toEqual([
    machines.map(([name, address]) => [name, `${address}:${portsInside.health}`, undefined]),
    machines.map(([name, address]) => [name, `${address}:${portsInside.exporter}`, address]),
    machines.map(([name, address]) => [name, `${address}:${portsInside.exporter}`, undefined]),
  ]);
});
