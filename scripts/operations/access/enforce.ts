/** The step that makes the access rules as declared, and ends the sessions that they no longer allow. */
import { declaredPolicy, type AccessPolicy } from '../../../cluster/access.js';
import { covers, everywhere } from '../../../cluster/address-ranges.js';
import type { Live } from '../../access/open.js';
import { answeringObjects } from '../../access/docker.js';
import { isPassive } from '../../access/site.js';
import { endEverywhere, readPlaces } from '../../catalog/follow-up.js';
import { describeSessions, type Client } from '../../catalog/open-sessions.js';
import { awaitPrimary } from '../../catalog/session.js';
import { UserError } from '../../lib/errors.js';
import type { Report } from '../../lib/report.js';
import type { Run } from '../shared/step.js';
import { changeAccess, type AppliedAccess } from './apply.js';
import { withoutWithdrawn } from './client-authorities.js';
import { isRefused, poolerAddresses } from './server-rules.js';

export async function enforceAccess({
  cluster,
  catalog,
  hook,
  site = {},
  docker,
  report,
  withLive,
}: Run): Promise<void> {
  const update = async (before: AccessPolicy) => {
    const declared = declaredPolicy(catalog, before);
    // in Version no step follows that would give a role its new CA
    if (declared.clientAuthority === undefined || hook === 'version' || isPassive(site)) return declared;
    return withLive(async (live) => withoutWithdrawn(declared, live));
  };
  const applied = await changeAccess({ prefix: cluster.prefix, docker }, update, {
    servers: cluster.nodes.map(({ container }) => container),
    // Version follows every change of the declaration, and the hooks of the poolers
    mayBeReplaced: hook === 'join' || hook === 'catalog',
  });
  if (applied === undefined) return;
  const { policy } = applied;
  if ([policy, ...policy.roles].every(({ allowFrom = everywhere }) => covers(allowFrom, everywhere))) return;
  if (isPassive(site)) {
    report.note('allowFrom is in force for new sessions; without a primary, open ones are not ended');
    return;
  }
  await report.step('every client is at an address that allowFrom admits', async () =>
    withLive(async (live) => endRefusedSessions(applied, live, report)),
  );
}

/** The session address has closed the connections of its own refused clients. */
async function endRefusedSessions({ policy, origin }: AppliedAccess, live: Live, report: Report): Promise<void> {
  const poolers = poolerAddresses(origin, await answeringObjects(live.prefix, live.docker));
  const choose = (client: Client) => isRefused(policy, client, poolers);
  const { ended, problems } = await endEverywhere(await readPlaces(live, await awaitPrimary(live)), { choose });
  for (const sessions of describeSessions(ended)) report.note(`✓ ended ${sessions}`);
  if (problems.length > 0)
    throw new UserError(
      `the access rules no longer admit some addresses, but sessions from those addresses may still be open (${problems.join('; ')}); fix that, then deploy again to end those sessions`,
    );
}
