/** The rules and settings with which a copy admits nobody whom its original would refuse. Pure. */
import { declaredPolicy, rangesOf, type AccessPolicy } from '../../../../cluster/access.js';
import { covers, everywhere } from '../../../../cluster/address-ranges.js';
import type { Catalog } from '../../../../cluster/catalog.js';
import type { ClusterSettings } from '../../../../cluster/settings/schema.js';

/** What is known of the original as it is now. The restored moment may be earlier than any of its restrictions. */
export interface Original {
  /** The rules that its servers have. @default - none that answers has any */
  readonly inForce?: AccessPolicy | undefined;
  /** The roles that can log in. @default - none of its servers answers SQL */
  readonly logins?: readonly string[] | undefined;
  readonly catalog: Catalog | undefined;
  /** Its servers or the app's code have given `catalog`. Otherwise that is from the settings of this command. */
  readonly isDeclared: boolean;
  readonly requiresTls: boolean;
  /** @default - it does not have that setting */
  readonly firewall?: ClusterSettings['firewall'];
  readonly postgresSettings: Readonly<Record<string, string>>;
}

/**
 * The original's rules, without the CAs of its client certificates.
 *
 * @param ofBackup the rules in the restored data. Only they have the roles that are no longer declared
 */
export function policyOf({ inForce, catalog, isDeclared }: Original, ofBackup: AccessPolicy): AccessPolicy {
  const { allowFrom, roles } = inForce ?? declaredPolicy(catalog, ofBackup);
  if (inForce !== undefined || isDeclared) return { ...(allowFrom && { allowFrom }), roles };
  // the settings of a command may lack what the cluster had, so their silence lifts no rule
  const unmentioned = ofBackup.roles.filter(({ name }) => !roles.some((role) => role.name === name));
  const list = allowFrom ?? ofBackup.allowFrom;
  return { ...(list && { allowFrom: list }), roles: [...roles, ...unmentioned] };
}

export function refusesLogin({ logins, catalog }: Original, role: string): boolean {
  if (logins !== undefined) return !logins.includes(role);
  return catalog?.roles.some(({ name, login }) => name === role && !login) ?? false;
}

type Own = Pick<ClusterSettings, 'allowFrom' | 'roles' | 'tls' | 'requireTls' | 'hosts'>;

/**
 * The settings that have to replace the copy's own, because its deploys would otherwise lift a rule.
 *
 * @param policy the result of policyOf()
 * @param copied the roles in the restored data. One that only the copy declares is no concern of the original
 */
export function narrowedSettings(
  own: Own,
  original: Original,
  policy: AccessPolicy,
  copied: readonly string[],
): Partial<ClusterSettings> {
  const isWider = !covers(rangesOf(policy), own.allowFrom ?? everywhere);
  const allowFrom = isWider ? [...rangesOf(policy)] : own.allowFrom;
  const changes = Object.entries(own.roles ?? {}).map(([name, role]) => {
    const ranges = rangesOf(policy, name);
    const hasCertificate = policy.roles.some((rule) => rule.name === name && rule.clientCertificate);
    const change = {
      ...(role.login !== false && copied.includes(name) && refusesLogin(original, name) && { login: false }),
      // a second login has the rules of its first
      ...(role.loginFor === undefined && {
        ...(!covers(ranges, role.allowFrom ?? allowFrom ?? everywhere) && { allowFrom: [...ranges] }),
        ...(hasCertificate && role.clientCertificate !== true && { clientCertificate: true }),
      }),
    };
    return { name, role: { ...role, ...change }, isChanged: Object.keys(change).length > 0 };
  });
  const needsTls = original.requiresTls || policy.roles.some(({ clientCertificate }) => clientCertificate);
  return {
    ...(isWider && { allowFrom }),
    ...(changes.some(({ isChanged }) => isChanged) && {
      roles: Object.fromEntries(changes.map(({ name, role }) => [name, role])),
    }),
    // with hosts, TLS is always required
    ...(own.hosts === undefined && {
      ...(needsTls && own.tls === undefined && { tls: {} }),
      ...(original.requiresTls && own.requireTls !== true && { requireTls: true }),
    }),
  };
}
