/** Who may log in from where, and by which method. Pure. */
import * as z from 'zod';
import { covers, everywhere, type Ranges } from './address-ranges.js';
import type { Catalog } from './catalog.js';

const ranges = z.array(z.string()).readonly();

const rule = z.object({
  name: z.string(),
  /** @default - the cluster's */
  allowFrom: ranges.optional(),
  clientCertificate: z.literal(true).optional(),
});

/** The servers keep it, and so does every backup: it must have no secret. */
export const accessPolicySchema = z.object({
  /** For every role without a list of its own. @default - anywhere */
  allowFrom: ranges.optional(),
  /** Those that have a rule, by name. */
  roles: z.array(rule).readonly(),
  /** PEM: the CAs of client certificates. @default - the servers ask for none */
  clientAuthority: z.string().optional(),
});

export type AccessPolicy = Readonly<z.infer<typeof accessPolicySchema>>;

export const noRules: AccessPolicy = { roles: [] };

export function hasRules({ allowFrom, roles, clientAuthority }: AccessPolicy): boolean {
  return allowFrom !== undefined || roles.length > 0 || clientAuthority !== undefined;
}

/** @param before the policy in force. A role that is no longer declared keeps its rule, as it keeps its rights */
export function declaredPolicy(declared: Catalog | undefined, before: AccessPolicy = noRules): AccessPolicy {
  const { roles = [], allowFrom } = declared ?? {};
  const kept = before.roles.filter(({ name }) => !roles.some((role) => role.name === name));
  const own = roles.flatMap(({ name, allowFrom, clientCertificate }) =>
    allowFrom === undefined && clientCertificate === undefined
      ? []
      : { name, ...(allowFrom && { allowFrom }), ...(clientCertificate && { clientCertificate }) },
  );
  return {
    ...(allowFrom && { allowFrom }),
    roles: [...kept, ...own].sort((one, other) => (one.name < other.name ? -1 : 1)),
    ...(before.clientAuthority !== undefined && { clientAuthority: before.clientAuthority }),
  };
}

/** The addresses from which `role` may log in at a server. Without a role, the cluster's default. */
export function rangesOf({ allowFrom = everywhere, roles }: AccessPolicy, role?: string): Ranges {
  return roles.find(({ name }) => name === role)?.allowFrom ?? allowFrom;
}

/**
 * The poolers admit the clients inside the cluster's default, and a server cannot tell those apart. So they serve only a
 * role that may log in from all of these addresses. A pool ends the client's TLS, and cannot pass on its certificate.
 */
export function poolersRefuse(policy: AccessPolicy, role: string, address: 'session' | 'pool'): boolean {
  if (address === 'pool' && policy.roles.some((one) => one.name === role && one.clientCertificate)) return true;
  return !covers(rangesOf(policy, role), rangesOf(policy));
}
