import { describe, expect, it } from 'vitest';
import type { WaitingClients } from '../../../../scripts/access/view-details.js';
import type { ClusterView } from '../../../../scripts/access/view.js';
import { problemsOf } from '../../../../scripts/status/health.js';
import { remarksOf } from '../../../../scripts/status/remarks.js';
import { shortStatus } from '../../../../scripts/status/short-status.js';
import { readPoolers } from '../../../../scripts/status/sidecars.js';
import { fakeDocker, healthyView, ok } from '../fakes.js';

function withLockWaits(waiting: WaitingClients | null): ClusterView {
  const wal = { bytes: 0, expected: 1, maximum: 1 };
  const rest = { archiving: null, wal, slots: [], prepared: [], transaction: null, replay: null };
  return { ...healthyView(3), pressures: [{ id: 2, ...rest, waiting }] };
}

describe('clients that wait for a lock', () => {
  it.each([null, { clients: 50, longestSeconds: 9 }])('get no remark while the waits are short: %j', (waiting) => {
    expect(remarksOf(withLockWaits(waiting))).toEqual([]);
  });

  it.each([
    [{ clients: 1, longestSeconds: 10 }, '1 client has waited 10s for a lock'],
    [{ clients: 20, longestSeconds: 65 }, '20 clients wait for a lock, and the first has waited 1m 5s'],
  ])('get a remark, also in the short status, and leave the cluster healthy: %j', (waiting, finding) => {
    const view = withLockWaits(waiting);
    const remark = `pgraft-replica1: ${finding}; npm run diagnose shows who holds it`;
    expect(remarksOf(view)).toEqual([remark]);
    expect(shortStatus(view)).toContain(`Warning: ${remark}`);
    expect(shortStatus(view)).not.toContain('also shows');
    expect(problemsOf(view)).toEqual([]);
  });
});

describe('clients that wait for a pool', () => {
  async function remarksFor(printed: string) {
    const pooler = { container: 'pgraft-rw', leads: 'primary', status: 'running', connections: 20 } as const;
    const docker = fakeDocker([], () => ok(printed));
    const poolers = await readPoolers(docker, { poolers: [{ ...pooler, postgres: undefined }] }, 1_000);
    return remarksOf({ ...healthyView(3), poolers });
  }

  it('get a remark', async () => {
    expect(await remarksFor('target=pgraft-primary\nheld=no\nwaiting=3 12\n')).toEqual([
      'pgraft-rw: 3 clients wait for a connection of a pool, and the first has waited 12s; npm run diagnose shows what keeps the pool busy',
    ]);
  });

  it.each([
    ['the waits are short', 'target=pgraft-primary\nheld=no\nwaiting=300 9\n'],
    ['a switchover holds them', 'target=pgraft-primary\nheld=yes\nwaiting=3 12\n'],
    ['there is no server', 'target=\nheld=no\nwaiting=3 12\n'],
    ['an older pooler does not count them', 'target=pgraft-primary\nheld=no\n'],
  ])('get none if %s', async (_, printed) => {
    expect(await remarksFor(printed)).toEqual([]);
  });
});
