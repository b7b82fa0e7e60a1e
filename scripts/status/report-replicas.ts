/** The report replicas on the status page (safety.md R44). Pure. */
import { commandName } from '../../base/commands.mjs';
import { reportReplicasAmong } from '../../cluster/report-replicas.js';
import { compiledWordings } from '../access/image/compiled-wordings.js';
import { isReportReplica, primaryOf, type ClusterView, type NodeView, type SettingDifference } from '../access/view.js';

/** Those of report_settings() in images/server/node/postgres/configuration.sh. */
const ownSettings = ['pgraft.report_replica', 'max_standby_streaming_delay', 'max_standby_archive_delay'];

/** It does not stream, because it lets a query finish. That is its purpose, and no problem. */
export function awaitsReports({ raft }: NodeView): boolean {
  return raft.available && compiledWordings['awaits-reports'].test(raft.message ?? '');
}

/** For the Failover block. */
export function reportReplicaLines(view: ClusterView): string[] {
  return view.nodes
    .filter(({ id }) => isReportReplica(view, id))
    .map(({ container }) => `Report replica: ${container}; it neither votes nor confirms, and does not take over`);
}

export function reportReplicaRemarks(view: ClusterView): string[] {
  return reportReplicasAmong(view.nodes).flatMap((node) => {
    const { id, name, container } = node;
    if (awaitsReports(node))
      return `${container} gets no new rows until its running queries have ended, or its replay is resumed; the primary keeps the WAL for it`;
    if (isReportReplica(view, id)) return [];
    const first = primaryOf(view)?.id === id ? `${commandName('switchover')}, and then ` : '';
    return (
      `${container} is declared as a report replica, but votes, as after a recovery from it: ${first}` +
      `${commandName('reinit', name)} takes its vote away; or take it out of reportReplicas`
    );
  });
}

/** Leaves out what a report replica sets differently on purpose. */
export function withoutReportSettings({ nodes }: ClusterView, all: readonly SettingDifference[]): SettingDifference[] {
  const replicas = reportReplicasAmong(nodes).map(({ id }) => id);
  return all.filter(({ name, values }) => {
    const compared = ownSettings.includes(name) ? values.filter(({ id }) => !replicas.includes(id)) : values;
    return new Set(compared.map(({ value }) => value)).size > 1;
  });
}
