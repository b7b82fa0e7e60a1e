/** What a deploy means for TLS, and for ports that have none. Pure. */
import { hookAddress } from '../../cluster/hooks.js';
import { credentialsDirectory, readTlsTrigger, type TlsTrigger } from '../../cluster/tls.js';
import { exposedAddress } from './sidecars.js';
import { field, type ResourceChange, type TerraformPlan } from './terraform-plan.js';

export interface TlsChanges {
  /** For the verdict, such as "turns TLS on"; undefined if TLS does not change. */
  readonly clause: string | undefined;
  readonly warnings: readonly string[];
  /** What is so already, and stays. */
  readonly remarks: readonly string[];
}

/** @param isKnown the state tells what Join has last sent */
export function tlsChanges({ resources }: Pick<TerraformPlan, 'resources'>, isKnown: boolean): TlsChanges {
  const join = resources.get(hookAddress('join'));
  const [before, after] = [join?.before, join?.after].map((side) =>
    readTlsTrigger(field(side, 'tls', 'triggers_replace')),
  );
  const containers = [...resources.values()].filter(({ address }) => address.startsWith('docker_container.'));
  const exposed = (side: 'before' | 'after') => containers.flatMap((change) => exposedAddress(change[side]) ?? [])[0];
  const reloadable = field(join?.after, 'settings', 'triggers_replace');
  const hasOwn = typeof reloadable === 'string' && /^ssl = '(on|t|y|1)/im.test(reloadable);
  const address = after === undefined && !hasOwn ? exposed('after') : undefined;
  const exposure =
    address === undefined
      ? []
      : [
          `The ports are published on ${address} without TLS, so rows and queries cross the network in plain text. Set tls to true.`,
        ];
  const isNew = before !== undefined || exposed('before') === undefined;
  const { clause, warning } = isKnown && join?.after !== undefined ? changeOf(before, after) : {};
  const lost = isKnown && before !== undefined && after !== undefined ? lostHosts(join) : [];
  const loss = `The certificate or the URLs lose ${lost.join(', ')}: clients that connect by that fail until they have the new URL.`;
  return {
    clause,
    warnings: [
      ...(warning === undefined ? [] : [warning]),
      ...(lost.length > 0 ? [loss] : []),
      ...(isNew ? exposure : []),
    ],
    remarks: isNew ? [] : exposure,
  };
}

/** The DNS names that no machine keeps, and the addresses that a certificate of the user's no longer has. */
function lostHosts(join: ResourceChange | undefined): string[] {
  const listed = (side: 'before' | 'after', name: string) => {
    const text = field(join?.[side], name, 'triggers_replace');
    return typeof text === 'string' ? text.split(',') : [];
  };
  // with the same one, only new servers add to what it lacks
  const hasNewCertificate =
    field(join?.before, 'tls', 'triggers_replace') !== field(join?.after, 'tls', 'triggers_replace');
  return [
    ...listed('before', 'names').filter((name) => !listed('after', 'names').includes(name)),
    ...listed('after', 'lacks').filter((host) => hasNewCertificate && !listed('before', 'lacks').includes(host)),
  ];
}

function changeOf(before?: TlsTrigger, after?: TlsTrigger): { clause?: string; warning?: string } {
  const refusal = 'Clients without TLS are refused from then on, such as those with sslmode=disable in their URL.';
  if (after === undefined) {
    const warning = 'tls goes from on to off: nothing is encrypted any more, and clients that insist on TLS fail.';
    return before === undefined ? {} : { clause: 'turns TLS off', warning };
  }
  if (before === undefined) {
    const clause = after.required ? 'turns TLS on and requires it' : 'turns TLS on';
    const mount = `The URLs in db.credentials then work only where that volume is mounted at ${credentialsDirectory}.`;
    return { clause, ...(after.required && { warning: `${refusal} ${mount}` }) };
  }
  const warnings = [
    ...(after.required && !before.required ? [refusal] : []),
    ...(before.required && !after.required
      ? ['requireTls goes from true to false: plain text is accepted again.']
      : []),
    ...(before.authority === after.authority
      ? []
      : ['The CA changes: clients that verify the certificate cannot connect until they trust the new one.']),
  ];
  const clauses = [
    ...(before.required === after.required ? [] : [after.required ? 'requires TLS' : 'no longer requires TLS']),
    ...(before.certificate === after.certificate ? [] : ['replaces the TLS certificate']),
  ];
  return {
    ...(clauses.length > 0 && { clause: clauses.join(', and ') }),
    ...(warnings.length > 0 && { warning: warnings.join(' ') }),
  };
}
