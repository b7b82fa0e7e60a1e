/** The protection of `protectData`, as npm run status reports it. */
import { commandName } from '../../base/commands.mjs';
import { backupsVolume, volumeName } from '../../cluster/topology.js';
import { type Holder } from '../access/protection.js';
import { readEach, type OnUnknown, type Sql } from '../access/sql.js';
import { answeringServers, type ClusterView } from '../access/view.js';
import type { ProtectionView } from '../access/view-details.js';
import { protectionMarker } from '../access/image/paths.js';

export interface ProtectionSources {
  readonly holders: readonly Holder[];
  readonly sql: Sql | undefined;
  /** The cluster's volumes in Docker. */
  readonly volumes: readonly string[];
  /** Milliseconds for each server. */
  readonly deadline: number;
}

const isMarked = 'select (pg_stat_file($1, true)).size is not null as marked';

/** @returns undefined when neither a holder nor a server that answers says that the cluster is protected */
export async function readProtectionView(
  view: ClusterView,
  { holders, sql, volumes, deadline }: ProtectionSources,
  onUnknown?: OnUnknown,
): Promise<ProtectionView | undefined> {
  const protection = { exposed: exposedVolumes(view, volumes, holders) };
  if (holders.length > 0) return protection;
  const silent = new Map<number, string>();
  const marks = await readEach(
    answeringServers(view),
    async ({ endpoint }) => {
      const rows = await sql?.query(endpoint, isMarked, { values: [protectionMarker], deadline });
      return rows?.[0]?.['marked'] === true;
    },
    (id, problem) => silent.set(id, problem),
  );
  if (marks.includes(true)) return protection;
  for (const [id, problem] of silent) onUnknown?.(id, problem);
  return undefined;
}

/** A server that is being added or removed is not counted: its deploy is about to protect or delete the volume. */
function exposedVolumes(view: ClusterView, volumes: readonly string[], holders: readonly Holder[]): string[] {
  const { prefix, members, nodes, machines } = view;
  const ofMembers = (members.length > 0 ? members : nodes).map(({ id }) => volumeName(prefix, id));
  const ofBackups = machines === undefined ? [backupsVolume(prefix)] : [];
  return [...ofMembers.filter((volume) => volumes.includes(volume)), ...ofBackups].filter(
    (volume) => !holders.some((holder) => holder.volume === volume && holder.running),
  );
}

export function protectionLines({ protection }: ClusterView): string[] {
  if (protection === undefined) return [];
  return [
    `Data protection: ${protection.exposed.length === 0 ? 'on; a deploy with protectData: false ends it' : 'incomplete'}`,
  ];
}

/** Terraform does not know the holders, so a plain deploy sees nothing to repair. */
export function protectionProblems({ protection }: ClusterView): string[] {
  if (protection === undefined || protection.exposed.length === 0) return [];
  return [
    `protectData is set, but no running container protects ${protection.exposed.join(', ')}; ${commandName('start')} repairs that`,
  ];
}
