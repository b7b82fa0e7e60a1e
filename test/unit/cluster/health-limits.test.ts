import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { withHealthLimits } from '../../../cluster/alert-rules.js';
import { entryPointConstants } from '../../../cluster/entry-point-constants.js';
import { healthLimits, type Condition } from '../../../cluster/health-limits.js';

const read = (file: string) => readFileSync(join(import.meta.dirname, '../../..', file), 'utf8');
const alerts = read('monitoring/alerts.yml');

describe('the table of health limits', () => {
  it('is what npm run docs has written into the alerts and the entry point', () => {
    expect(alerts).toBe(withHealthLimits(alerts));
    expect(read('images/server/node/lib/constants.sh')).toBe(entryPointConstants());
  });

  it.each<[string, Condition, string]>([
    ['PgraftBackupMissing', { limit: 50, wait: 90 }, '_seconds > 50 * 3600\n        for: 90s\n'],
    ['PgraftBackupDamaged', { wait: 7200 }, 'pgraft_backup_damaged == 1\n        for: 2h\n'],
    ['PgraftServerDown', { wait: 0 }, 'up{job="pgraft"} == 0\n        labels:'],
    ['PgraftFailoverUnsafe', { wait: 45 }, 'pgraft_failover_unsafe_seconds > 45\n'],
    ['PgraftCertificateExpires', { limit: 30, lifePercent: 20, wait: 60 }, ' / 5, 30 * 86400))\n        for: 1m\n'],
  ])('changes the alert %s with its row', (alert, condition, expected) => {
    const changed = withHealthLimits(alerts, { [alert]: condition });
    expect(changed).toContain(expected);
    expect(withHealthLimits(changed)).toBe(alerts);
  });

  it('cannot name an alert that does not exist', () => {
    expect(() => withHealthLimits(alerts, { PgraftMisspelled: { wait: 60 } })).toThrow('PgraftMisspelled');
  });

  it('never lets an alert fire for a measure that the status does not yet report', () => {
    const own = Object.values<Condition>(healthLimits).filter(({ status }) => status !== undefined);
    expect(own).not.toEqual([]);
    for (const { limit = 0, status } of own) expect(status?.limit).toBeLessThan(limit);
  });
});
