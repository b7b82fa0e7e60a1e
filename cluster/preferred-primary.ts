/** The setting `preferredPrimary`: the id of a server, or a zone. Pure. */
import * as z from 'zod';
import type { Machine } from './hosts.js';
import { reportReplicasAmong, withoutReportReplicas } from './report-replicas.js';
import { zoneName } from './settings/hosts.js';
import { maximumNodes, type NodeSpec } from './topology.js';
import { zonesOf } from './zones.js';

const error = `neither the id of a server nor a zone; choose a number from 1 to ${maximumNodes}, or the zone of a machine of hosts`;

export const preferredPrimarySetting = z
  .union([z.int({ error }).min(1, { error }).max(maximumNodes, { error }), z.string().regex(zoneName, { error })], {
    error,
  })
  .optional();

export interface Preferring {
  readonly preferredPrimary?: number | string | undefined;
  readonly nodes: readonly Pick<NodeSpec, 'id' | 'reportReplica'>[];
  readonly machines?: readonly Machine[] | undefined;
}

/** The declared servers that are preferred, by rising id. */
export function preferredIds({ preferredPrimary, nodes, machines }: Preferring): readonly number[] {
  const ids = withoutReportReplicas(nodes).map(({ id }) => id);
  if (typeof preferredPrimary !== 'string') return ids.filter((id) => id === preferredPrimary);
  return zonesOf(machines, ids).find(({ name }) => name === preferredPrimary)?.ids ?? [];
}

/** The cause and the fix, if the setting names nothing. A machine that is marked lost counts, so that recover runs. */
export function whyNotPreferable(cluster: Preferring): string | undefined {
  const { preferredPrimary, nodes, machines } = cluster;
  if (preferredPrimary === undefined) return undefined;
  const named = preferredIds({ ...cluster, nodes: (machines ?? nodes).map(({ id }) => ({ id })) });
  const reporting = reportReplicasAmong(nodes).map(({ id }) => id);
  if (named.some((id) => !reporting.includes(id))) return undefined;
  const ids = withoutReportReplicas(nodes).map(({ id }) => id);
  const choices = [...ids, ...zonesOf(machines, ids).map(({ name }) => name)];
  const absent = typeof preferredPrimary === 'string' ? 'no server is in that zone' : 'no server has that id';
  const cause = named.length === 0 ? absent : 'that names only servers of reportReplicas, which never lead';
  return `${cause}; choose one of ${choices.join(', ')}, or leave it out`;
}

/** Triggers of the hook Version, from which the review reads a change. What is not set has none. */
export function placementTriggers(cluster: Preferring): Record<'preferredPrimary' | 'zones', string | undefined> {
  const zones = zonesOf(
    cluster.machines,
    cluster.nodes.map(({ id }) => id),
  );
  return {
    preferredPrimary: cluster.preferredPrimary?.toString(),
    zones: zones.map(({ name, ids }) => `${name}=${ids.join(',')}`).join(' ') || undefined,
  };
}
