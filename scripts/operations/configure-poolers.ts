/** Tells the poolers where the servers are, and lets them check passwords: of every role, also of those that are made later. */
import type { HookCluster } from '../../cluster/hook-input.js';
import type { Report } from '../lib/report.js';
import type { Live } from '../status/open.js';
import { introduceCompanions, waitForCompanion } from './introduce-companions.js';

/** The pooler can log in and read password verifiers, also of roles created later, and nothing else. */
const rights = `
  grant usage on schema pgraft_pooler to pgraft_pooler;
  create or replace function pgraft_pooler.login(role text) returns table (name text, secret text)
    language sql stable security definer set search_path = pg_catalog, pg_temp
    as 'select rolname::text, case when rolvaliduntil < now() then null else rolpassword end
          from pg_authid where rolname = role and rolcanlogin';
  revoke all on function pgraft_pooler.login(text) from public;
  grant execute on function pgraft_pooler.login(text) to pgraft_pooler;`;

/** Lets the poolers find the servers and check passwords. @throws UserError when clients cannot connect through them */
export async function configurePoolers(
  cluster: Pick<HookCluster, 'poolers' | 'nodes'>,
  live: Live,
  report: Report,
): Promise<void> {
  const { poolers = [] } = cluster;
  const containers = poolers.map(({ container }) => container);
  await report.step('the poolers know the servers', async () =>
    introduceCompanions({ companion: 'pooler', containers, rights }, cluster, live),
  );
  const leads = { isReady: (state: string) => state.includes('held=no'), unready: 'clients wait' };
  for (const { container, port } of poolers) {
    await report.step(`${container} leads clients of port ${port} to a server`, async (progress) =>
      waitForCompanion({ companion: 'pooler', container }, leads, { ...live, progress }),
    );
  }
}
