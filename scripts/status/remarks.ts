/** Conditions that an operator should know about but that do not make the cluster unhealthy. Pure. */
import { commandName } from '../../base/commands.mjs';
import { statusLimit } from '../../cluster/health-limits.js';
import { architectureRemarks } from './architecture.js';
import { keyRemarks } from './backup-lines.js';
import { tlsRemarks } from './certificates.js';
import { diskRemarks } from './disks.js';
import { extensionRemarks } from './extensions.js';
import { firewallRemarks } from './firewall.js';
import { exporterRemarks } from './sidecars.js';
import { pendingRemarks } from './pending-settings.js';
import { unreachedRemarks } from './pooler-reach.js';
import { pressureRemarks } from './pressure-remarks.js';
import { failoverRemarks } from './recent-failovers.js';
import { sizeText } from './format.js';
import { unescapedProblemsOf, votersOf } from './health.js';
import { heartbeatRemarks } from './heartbeat.js';
import { invalidIndexRemarks } from './invalid-indexes.js';
import { dockerFor } from './machine-advice.js';
import { networkRemarks } from './network.js';
import { reportReplicaRemarks } from './report-replicas.js';
import { logicalSlotRemarks } from './slot-lines.js';
import { promotionRemarks, standbyOf } from './standby.js';
import { takeoverRemarks } from './takeover.js';
import { uncheckedRemarks } from './unchecked.js';
import { findNode, primaryOf, streamOf, type ClusterView, type SettingDifference } from '../access/view.js';
import { versionRemarks } from './version.js';
import { waitingRemarks } from './waiting-clients.js';
import { storageRemarks } from './storage.js';

/** Report a standby that lags by at least this many bytes. */
const notableLag = statusLimit('PgraftReplayLags') * 1024 * 1024;

/** Remarks on unread details, links, failovers, lag, backlogs, a changed password, a broken exporter and settings. */
export function remarksOf(view: ClusterView): string[] {
  const problems = unescapedProblemsOf(view);
  return [
    ...uncheckedRemarks(view, problems),
    ...promotionRemarks(view),
    ...takeoverRemarks(view, problems),
    ...architectureRemarks(view),
    ...slowRemarks(view),
    ...waitingRemarks(view),
    ...versionRemarks(view),
    ...firewallRemarks(view),
    ...networkRemarks(view),
    ...unreachedRemarks(view),
    ...failoverRemarks(view),
    ...checkpointRemarks(view),
    ...lagRemarks(view),
    ...reportReplicaRemarks(view),
    ...pressureRemarks(view),
    ...storageRemarks(view),
    ...diskRemarks(view),
    ...invalidIndexRemarks(view),
    ...logicalSlotRemarks(view),
    ...passwordRemarks(view),
    ...exporterRemarks(view),
    ...heartbeatRemarks(view),
    ...tlsRemarks(view),
    ...keyRemarks(view),
    ...pendingRemarks(view),
    ...extensionRemarks(view),
    ...(view.differences ?? []).map((difference) => settingRemark(view, difference)),
  ];
}

/** Whether a lag of so many bytes is worth a remark. */
export function isNotableLag(bytes: number): boolean {
  return bytes >= notableLag;
}

function slowRemarks({ nodes }: ClusterView): string[] {
  const slow = nodes.filter(({ postgres }) => postgres.accepting && postgres.slow === true);
  return slow.map(({ container }) => `${container} is slow to answer: its machine or its disk may be overloaded`);
}

/** R19. Only another voter can take over. */
function checkpointRemarks(view: ClusterView): string[] {
  const primary = primaryOf(view);
  if (primary?.postgres.accepting !== true || primary.postgres.lacksCheckpoint !== true) return [];
  if (votersOf(view).length < 2) return [];
  return [
    `${primary.container} has not finished its first checkpoint as the primary: after a failover now, it might have to copy all data again; ` +
      `if that lasts, see ${commandName('logs', primary.name)}`,
  ];
}

function lagRemarks(view: ClusterView): string[] {
  const primary = primaryOf(view);
  if (primary === undefined) return [];
  return view.nodes.flatMap((node) => {
    const stream = streamOf(primary, node);
    if (stream === undefined || !isNotableLag(stream.replayLagBytes)) return [];
    return [`${node.container} lags ${sizeText(stream.replayLagBytes)} behind ${primary.container}`];
  });
}

/** Roles are replicated, so one remark covers all servers. */
function passwordRemarks(view: ClusterView): string[] {
  const { prefix, nodes } = view;
  const refusing = nodes.find(({ postgres }) => postgres.accepting && postgres.refusesPassword === true);
  if (refusing === undefined) return [];
  if (standbyOf(view) !== undefined)
    return [
      `the source cluster has another password of role postgres, so the commands log in through docker exec; ${commandName('follow')} fetches that password`,
    ];
  const command = `alter role postgres password '$(${dockerFor(view, refusing.id)} exec ${refusing.container} pgraft-node secret superuser)'`;
  return [
    `the password of role postgres was changed, or a restore did not find it, so the commands log in through docker exec. ` +
      `To keep the present password, put it into superuser_password of .pgraft/${prefix}/secrets.json; ` +
      `${commandName('psql', '-- -c')} "${command}" replaces it with the one on record`,
  ];
}

/** `setting work_mem differs: 4096kB on pgraft-primary, 65536kB on pgraft-replica1 and pgraft-replica2`. */
function settingRemark(view: ClusterView, { name, values }: SettingDifference): string {
  const groups = new Map<string, string[]>();
  for (const { id, value } of values) {
    const shown = value === undefined ? 'unknown' : value === '' ? "''" : value;
    groups.set(shown, [...(groups.get(shown) ?? []), findNode(view, id)?.container ?? `node ${id}`]);
  }
  const parts = [...groups].map(([value, containers]) => `${value} on ${containers.join(' and ')}`);
  return `setting ${name} differs: ${parts.join(', ')}`;
}
