/** Status lines and problems for the cluster's backups. Pure. */
import prettyMs from 'pretty-ms';
import { commandName } from '../../base/commands.mjs';
import { statusLimit } from '../../cluster/health-limits.js';
import { scheduleText } from '../../cluster/settings/backup.js';
import { openGap, restorableRanges } from './backups.js';
import type { Backup, BackupsView, Fault } from '../access/view-details.js';
import { sizeText } from './format.js';
import type { ClusterView } from '../access/view.js';

const hour = 3_600_000;
const shownFaults = 3;

/** `2026-12-21 02:00:11 UTC`. */
export function momentText(time: number): string {
  return `${new Date(time).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
}

export function ageText(view: ClusterView, time: number): string {
  const age = Math.max(Date.parse(view.takenAt) - time, 0);
  return `${prettyMs(age, { secondsDecimalDigits: 0, unitCount: 2 })} ago`;
}

/** The Backups block of the status page. */
export function backupLines(view: ClusterView, backups: BackupsView): string[] {
  const { made, underWay, faults = [], verifiedAt, newVerifiedAt, missingSince } = backups;
  const newest = made.at(-1);
  const ranges = restorableRanges(backups);
  const range = ranges.at(-1);
  return [
    `Last backup: ${newest === undefined ? 'none' : `${ageText(view, newest.stop)}, ${sizeText(newest.size)}`} (backups are ${scheduleText(backups)})`,
    ...(underWay === undefined ? [] : [`Being made: ${underWayText(underWay)}`]),
    range === undefined
      ? `Can be restored to: nothing${missingSince !== undefined ? ', because the archive is missing' : faults.length === 0 ? ' yet' : ''}`
      : `Can be restored to: any moment from ${momentText(range.from)} to ${momentText(range.to)} (${ageText(view, range.to)})`,
    ...(backups.gaps.length + faults.length === 0 ? [] : ranges.slice(0, -1)).map(
      ({ from, to }) => `Before a gap: from ${momentText(from)} to ${momentText(to)}`,
    ),
    ...faults.slice(-shownFaults).map((fault) => `Damaged: ${faultSentence(fault)}`),
    ...(faults.length > shownFaults
      ? [`Damaged: earlier backups too; ${commandName('backups', '--json')} lists all faults`]
      : []),
    verifiedAt === undefined
      ? `Archive verified: never; ${commandName('backup', '--verify')} reads all of it`
      : `Archive verified: new files ${ageText(view, newVerifiedAt ?? verifiedAt)}, all files ${ageText(view, verifiedAt)}`,
    rehearsalLine(view, backups),
  ];
}

function rehearsalLine(view: ClusterView, { made, faults = [] }: BackupsView): string {
  const [last] = [
    ...made.flatMap(({ rehearsed }) => rehearsed ?? []).map(({ at, took }) => ({ at, end: `took ${prettyMs(took)}` })),
    ...faults.filter(({ kind }) => kind === 'rehearsal').map(({ found }) => ({ at: found, end: 'failed' })),
  ].sort((a, b) => b.at - a.at);
  return last === undefined
    ? `Last rehearsal: none; ${commandName('backup', '--rehearse')} tests a restore of the newest backup`
    : `Last rehearsal: ${ageText(view, last.at)}, ${last.end}`;
}

function faultSentence({ backup, problem, reaches }: Fault): string {
  const effect = reaches === undefined ? 'cannot be restored' : `can be restored only up to ${momentText(reaches)}`;
  return `backup ${backup} ${effect}: ${problem}`;
}

/** The newest fault that no sound backup follows. A recorded gap explains the WAL that it lacks. */
export function faultProblems(backups: BackupsView): string[] {
  const { faults = [], schedule, underWay } = backups;
  const hasGap = openGap(backups) !== undefined;
  const fault = faults.findLast(({ kind, superseded }) => !superseded && !(hasGap && kind === 'missing-wal'));
  if (fault === undefined) return [];
  const next = schedule === 'never' ? `${commandName('backup')} makes` : 'the primary will make';
  return [
    `${faultSentence(fault)}; ${underWay === undefined ? next : 'the primary is making'} a backup that replaces it`,
  ];
}

/** No problem of health: the user may keep a copy of backups.json, which the cluster cannot know. */
export function keyRemarks({ backups }: ClusterView): string[] {
  const { unsealed = [], uncopiedKey } = backups ?? {};
  const uncopied = (uncopiedKey === undefined ? [] : [uncopiedKey]).map(
    (name) =>
      `the primary has no copy of the sealed key of archive ${name}, so it cannot put that back if the backup store loses it; ${commandName('start')}, or a deploy, gives it one`,
  );
  if (unsealed.length === 0) return uncopied;
  const keys =
    unsealed.length === 1
      ? `the key of archive ${unsealed.join()} has`
      : `the keys of ${unsealed.length} archives have`;
  return [
    ...uncopied,
    `${keys} no durable copy in the backup store; deploy with backup.recipients, or keep a copy of backups.json elsewhere (docs/guide/backups.md)`,
  ];
}

/** The problem of a backup with damaged pages, and its fix. */
export function damageSentence({ name }: Backup): string {
  return `backup ${name} has pages with wrong checksums; switch over, run ${commandName('reinit')} for the former primary, then ${commandName('backup', '--full')}`;
}

/** Problems that prevent point-in-time recovery; empty if there are none or backups were not read. */
export function backupProblems(view: ClusterView): string[] {
  const { backups } = view;
  if (backups === undefined) return [];
  const { made, failure, schedule, underWay, missingSince } = backups;
  if (missingSince !== undefined) {
    return [
      `the archive is missing from the backup store since ${momentText(missingSince)}, or lacks archive.info or backup.info: ` +
        `nothing can be restored, and WAL piles up on the servers; bring the archive back, or begin another with ${commandName('backup', '--new-archive')}`,
    ];
  }
  const newest = made.at(-1);
  const gap = openGap(backups);
  const problems: string[] = [];
  if (failure !== undefined) problems.push(`backups are failing: ${failure}`);
  if (backups.recoveryRefusal !== undefined) problems.push(backups.recoveryRefusal);
  if (backups.recoveryProblem !== undefined)
    problems.push(
      `the backup store might lack files that are needed to recover a lost cluster: ${backups.recoveryProblem}`,
    );
  if (newest?.hasDamagedPages === true) problems.push(damageSentence(newest));
  if (gap !== undefined) {
    const next = schedule === 'never' ? `you make with ${commandName('backup')}` : 'starts when the store is available';
    problems.push(
      `the archive lacks WAL since ${momentText(gap.since)}, which was dropped while the backup store was unavailable, or at a change of primary: later moments ` +
        `cannot be restored until the next backup, which ${underWay === undefined ? next : 'is being made'}`,
    );
  }
  problems.push(...faultProblems(backups));
  const planned = schedule === 'never' ? Number.POSITIVE_INFINITY : statusLimit('PgraftBackupMissing') * hour;
  if (failure === undefined && underWay === undefined && newest !== undefined) {
    if (Date.parse(view.takenAt) - newest.stop > planned) {
      problems.push(
        `the last backup was made ${ageText(view, newest.stop)}; ${commandName('logs')} tells why there is no newer one`,
      );
    }
  }
  return problems;
}

/** How far a running backup is. */
export function underWayText({ copied, size }: { readonly copied: number; readonly size: number }): string {
  return `${sizeText(copied)} of ${sizeText(size)} copied`;
}
