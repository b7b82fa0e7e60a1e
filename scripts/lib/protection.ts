/**
 * Reads the protection of `protectData` from Docker. Each protected volume has a holder: an idle container that names
 * it, so that Docker refuses to delete it (decision 0030).
 */
import { dockerRows } from './docker-command.js';
import type { Shell } from './shell.js';

/** A holder lacks the cluster's own label, so that nothing takes it for a server or a leftover. */
export const holderLabels = {
  /** The prefix of the protected cluster. */
  prefix: 'pgraft.protects',
  volume: 'pgraft.volume',
  /** The cluster's host ports, comma-separated. */
  ports: 'pgraft.ports',
} as const;

export interface Holder {
  readonly container: string;
  readonly prefix: string;
  readonly volume: string;
  readonly ports: readonly number[];
  /** A stopped holder still blocks a deploy, but a prune removes it. */
  readonly running: boolean;
}

export interface Protection {
  /** The volumes that Docker refuses to delete now, sorted; empty when the cluster is not protected. */
  readonly held: readonly string[];
  readonly holders: readonly Holder[];
}

/** @throws UserError when Docker does not answer */
export async function readProtection(prefix: string, $: Shell): Promise<Protection> {
  const holders = await listHolders(`${holderLabels.prefix}=${prefix}`, $);
  return { held: [...new Set(holders.map(({ volume }) => volume))].sort(), holders };
}

/** The host ports of every protected cluster by prefix, also of one without servers. @throws as readProtection */
export async function protectedPorts($: Shell): Promise<ReadonlyMap<string, readonly number[]>> {
  const byPrefix = new Map<string, number[]>();
  for (const { prefix, ports } of await listHolders(holderLabels.prefix, $)) {
    byPrefix.set(prefix, [...new Set([...(byPrefix.get(prefix) ?? []), ...ports])]);
  }
  return byPrefix;
}

async function listHolders(label: string, $: Shell): Promise<Holder[]> {
  const labels = [holderLabels.prefix, holderLabels.volume, holderLabels.ports].map((name) => `{{.Label "${name}"}}`);
  const format = ['{{.Names}}', '{{.State}}', ...labels].join('\t');
  const rows = await dockerRows($, ['ps', '--all', '--filter', `label=${label}`, '--format', format]);
  return rows.map(([container = '', state, prefix = '', volume = '', ports = '']) => ({
    container,
    prefix,
    volume,
    ports: (ports.match(/\d+/g) ?? []).map(Number),
    running: state === 'running',
  }));
}
