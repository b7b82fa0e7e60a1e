import { describe, expect, it } from 'vitest';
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
