/** Status lines and problems for the cluster's backups. Pure. */
import prettyMs from 'pretty-ms';
import { scheduleText } from '../../cluster/backup-settings.js';
import { openGap, restorableRanges, type Backup, type BackupsView } from './backups.js';
import { sizeText } from './format.js';
import type { ClusterView } from './view.js';

const hour = 3_600_000;

/** `2026-12-21 02:00:11 UTC`. */
export function momentText(time: number): string {
  return `${new Date(time).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
}

function ageText(view: ClusterView, time: number): string {
  const age = Math.max(Date.parse(view.takenAt) - time, 0);
  return `${prettyMs(age, { secondsDecimalDigits: 0, unitCount: 2 })} ago`;
}

/** The Backups block of the status page. */
export function backupLines(view: ClusterView, backups: BackupsView): string[] {
  const { made, underWay } = backups;
  const newest = made.at(-1);
  const ranges = restorableRanges(backups);
  const range = ranges.at(-1);
  const rehearsed = made.flatMap((one) => one.rehearsed ?? []).sort((a, b) => b.at - a.at)[0];
  return [
    `Last backup: ${newest === undefined ? 'none' : `${ageText(view, newest.stop)}, ${sizeText(newest.size)}`} (${scheduleText(backups)})`,
    ...(underWay === undefined
      ? []
      : [`Being made: ${sizeText(underWay.copied)} of ${sizeText(underWay.size)} copied`]),
    range === undefined
      ? 'Can be restored to: nothing yet'
      : `Can be restored to: any moment from ${momentText(range.from)} to ${momentText(range.to)} (${ageText(view, range.to)})`,
    ...(backups.gaps.length === 0 ? [] : ranges.slice(0, -1)).map(
      ({ from, to }) => `Before a gap: from ${momentText(from)} to ${momentText(to)}`,
    ),
    rehearsed === undefined
      ? 'Last rehearsal: none; npm run backup -- --rehearse tests a restore of the newest backup'
      : `Last rehearsal: ${ageText(view, rehearsed.at)}, took ${prettyMs(rehearsed.took)}`,
  ];
}

/** The problem of a backup with damaged pages, and its fix. */
export function damageSentence({ name }: Backup): string {
  return `backup ${name} has pages with wrong checksums; switch over, run pgraft-node reinit on the former primary, then npm run backup -- --full`;
}

/** Problems that prevent point-in-time recovery; empty if there are none or backups were not read. */
export function backupProblems(view: ClusterView): string[] {
  const { backups } = view;
  if (backups === undefined) return [];
  const { made, failure, schedule, underWay } = backups;
  const newest = made.at(-1);
  const gap = openGap(backups);
  const problems: string[] = [];
  if (failure !== undefined) problems.push(`backups are failing: ${failure}`);
  if (newest?.hasDamagedPages === true) problems.push(damageSentence(newest));
  if (gap !== undefined) {
    const next = schedule === 'never' ? 'you make with npm run backup' : 'starts when the store is available';
    problems.push(
      `the archive lacks WAL since ${momentText(gap.since)}, which was dropped while the store was unavailable: later moments ` +
        `cannot be restored until the next backup, which ${underWay === undefined ? next : 'is being made'}`,
    );
  }
  const planned = schedule === 'never' ? Number.POSITIVE_INFINITY : 25 * hour;
  if (failure === undefined && underWay === undefined && newest !== undefined) {
    if (Date.parse(view.takenAt) - newest.stop > planned) {
      problems.push(
        `the last backup was made ${ageText(view, newest.stop)}; npm run logs tells why there is no newer one`,
      );
    }
  }
  return problems;
}
