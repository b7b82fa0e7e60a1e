/** The contents of a cluster's nftables table, as machine/pgraft-ports loads and stores them. Pure. */
import * as z from 'zod';
import { portsInside } from '../../cluster/endpoints.js';
import type { Admission } from '../../cluster/firewall.js';

const addresses = z.array(z.string().regex(/^[\da-f.:]+(\/\d+)?$/i));
const ports = z.array(z.number());
const admissionSchema = z.object({
  machines: addresses,
  networks: addresses,
  clientPorts: ports,
  machinePorts: ports,
  lost: addresses.optional(),
});

/**
 * The chain `ports` comes before Docker's, which rewrites the address of a published port. The chain `containers` stops
 * a neighbour that routes to a container's own address. The program fills the set `foreign_bridges`.
 */
export function rulesText(given: Admission): string {
  // also gives the fields one order
  const admission = admissionSchema.parse(given);
  const toPorts = (list: readonly number[], rest: string) =>
    list.length === 0 ? [] : [`tcp dport { ${[...new Set(list)].join(', ')} } ${rest}`];
  // a set would refuse networks that overlap
  const admit = (source: string) => `${source.includes(':') ? 'ip6' : 'ip'} saddr ${source} accept`;
  return [
    `# admission ${JSON.stringify(admission)}`,
    ...chain('machines', [
      'iifname { "lo", "docker0" } accept',
      'iifname "br-*" iifname != @foreign_bridges accept',
      ...admission.machines.map(admit),
      'drop',
    ]),
    ...chain('clients', [...admission.networks.map(admit), 'goto machines']),
    ...chain('ports', [
      'type filter hook prerouting priority dstnat - 1',
      'ct direction reply accept',
      ...(admission.lost ?? []).flatMap((address) => toPorts(admission.machinePorts, admit(address))),
      ...toPorts(admission.machinePorts, 'fib daddr type local goto machines'),
      ...toPorts(admission.clientPorts, 'fib daddr type local goto clients'),
    ]),
    ...chain('containers', [
      'type filter hook forward priority filter - 1',
      'ct direction reply accept',
      'ct status dnat accept',
      ...toPorts(Object.values(portsInside), 'oifname "br-*" oifname != @foreign_bridges goto clients'),
    ]),
    '# end',
  ].join('\n');
}

/** What rulesText() has made `text` from; undefined if the text does not tell. */
export function admissionIn(text: string): Admission | undefined {
  try {
    return admissionSchema.parse(JSON.parse(/^# admission (.*)/.exec(text)?.[1] ?? ''));
  } catch {
    return undefined;
  }
}

function chain(name: string, rules: readonly string[]): string[] {
  return [`chain ${name} {`, ...rules.map((rule) => `  ${rule}`), '}'];
}
