/** The steps that move leadership on purpose. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { expectParsesToOutlast } from '../../support/pooled-statements.js';
import { driversWithoutDownload } from '../clients/drivers/table.js';
import { tryDrivers } from '../clients/drivers/trial.js';
import type { Step } from './step.js';

export const switchover: Step = {
  title: 'switchover makes the named server the primary, while drivers get right answers',
  commands: ['switchover'],
  needs: 'serving',
  async take(team) {
    // the last, because a tie of the lags would choose the first
    const candidate = (await team.standbys()).at(-1) ?? '';
    const pool = team.clients.login('shop', team.ports[team.serving].pool);
    const outcomes = await tryDrivers(driversWithoutDownload, {
      url: async (...options) => team.must('url', ...options),
      switchover: async () => expectParsesToOutlast(pool, async () => team.must('switchover', candidate)),
    });
    for (const { driver, address, findings } of outcomes)
      expect(findings, `${driver.name} at the ${address}`).toEqual({});
    expect(await team.primary()).toBe(candidate);
  },
};

export const drill: Step = {
  title: 'drill has another server lead, and with --faults the cluster survives a killed primary',
  commands: ['drill'],
  needs: 'serving',
  async take(team) {
    const former = await team.primary();
    const printed = await team.must('drill');
    const primary = await team.primary();
    expect(primary).not.toBe(former);
    expect(printed).toContain(`Primary: ${primary}. Failover safe now: yes`);
    // the former primary gets its copy of the slot when the consumer moves on
    await team.clients.expectShop();
    const table = await team.must('drill', '--faults', '--yes', '--step', 'kill-primary');
    expect(table).toMatch(
      new RegExp(`^Kill the primary +${primary}( +[\\d.]+ s){5} +[1-9]\\d* +0 +[\\d.]+ s +passed$`, 'm'),
    );
  },
};

export const maintain: Step = {
  title: 'maintain runs a command while the former primary is stopped, and brings it back',
  commands: ['maintain'],
  needs: 'serving',
  async take(team) {
    const [former, standbys] = [await team.primary(), await team.standbys()];
    const look = `docker inspect --format '{{.State.Status}}' "$MAINTAIN_CONTAINER" "$@" >seen`;
    await team.must('maintain', former, '--', 'sh', '-c', look, 'look', ...standbys);
    expect(readFileSync(join(team.sites.app.directory, 'seen'), 'utf8')).toBe('exited\nrunning\nrunning\n');
    expect(await team.primary()).not.toBe(former);
    expect(await team.sql("select count(*) from pg_stat_replication where state = 'streaming'")).toBe('2');
  },
};
