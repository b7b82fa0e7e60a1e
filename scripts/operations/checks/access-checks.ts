/** Gathers what the review of `allowFrom` needs. */
import { isDeepStrictEqual } from 'node:util';
import { declaredPolicy, hasRules, type AccessPolicy } from '../../../cluster/access.js';
import { answeringObjects, openDocker } from '../../access/docker.js';
import { readAccess } from '../../access/server-access.js';
import type { Existing } from '../../catalog/existing.js';
import { describeSessions, type Client } from '../../catalog/open-sessions.js';
import { messageOf } from '../../lib/errors.js';
import { reviewAccess, type AccessReview } from '../../plan/access.js';
import type { PlannedCatalog } from '../../plan/catalog.js';
import { listSome } from '../../plan/format.js';
import { companionsOf } from '../../plan/sidecars.js';
import { factsOf, type ReviewInput } from '../../plan/situation.js';
import { readPoolerOrigin } from '../access/pooler-origin.js';
import { isRefused, poolerAddresses } from '../access/server-rules.js';
import type { Checked } from './plan-checks.js';

interface Known {
  /** Undefined if it could not be read. */
  readonly existing: Existing | undefined;
  readonly clients: readonly Client[];
}

export async function checkAccess(
  planned: PlannedCatalog,
  found: Parameters<typeof factsOf>[0] & Pick<ReviewInput, 'prefix'>,
  { plan, cluster }: Pick<Checked, 'plan' | 'cluster'>,
  { existing, clients }: Known,
): Promise<AccessReview> {
  const { first } = factsOf(found);
  const pooler = companionsOf(plan).resources.get('docker_container.rw');
  const [had, has] = [pooler?.before !== undefined, pooler?.after !== undefined];
  // the hook is only destroyed when the last line is deleted
  const applies = planned.runs || !isDeepStrictEqual(planned.before, planned.after);
  if (!applies && had === has) return { changes: [], warnings: [], remarks: [] };
  const inForce = first || existing === undefined ? undefined : await readInForce(found.prefix, had);
  // only the servers know the rules of deleted lines, and what a failed deploy has left
  const before = typeof inForce === 'object' ? inForce.policy : declaredPolicy(planned.before);
  const after = declaredPolicy(planned.after, before);
  const exists = (name: string) => existing?.roles.has(name) ?? planned.before.roles.some((one) => one.name === name);
  const created = [...(first ? ['app'] : []), ...planned.after.roles.map(({ name }) => name).filter((n) => !exists(n))];
  const review = reviewAccess({
    before: { policy: before, hasPoolers: had },
    after: { policy: after, hasPoolers: has },
    created,
    hasHosts: cluster?.machines !== undefined,
  });
  const ending = typeof inForce === 'object' ? clients.filter((one) => isRefused(after, one, inForce.poolers)) : [];
  return {
    ...review,
    warnings: [
      ...review.warnings,
      ...(ending.length > 0 ? [`The deploy ends ${listSome(describeSessions(ending))}, which allowFrom refuses.`] : []),
      ...(typeof inForce === 'string' && [before, after].some(hasRules)
        ? [`The access rules in force are not known: ${inForce}.`]
        : []),
    ],
  };
}

/** @returns or else why that is not known */
async function readInForce(
  prefix: string,
  hasPoolers: boolean,
): Promise<{ readonly policy: AccessPolicy; readonly poolers: readonly string[] } | string> {
  try {
    const docker = openDocker();
    const policy = await readAccess(prefix, docker);
    const origin = hasPoolers ? await readPoolerOrigin(prefix, docker) : undefined;
    return { policy, poolers: poolerAddresses(origin, await answeringObjects(prefix, docker)) };
  } catch (error) {
    return messageOf(error);
  }
}
