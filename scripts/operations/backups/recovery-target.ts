/** Parses the target of a point-in-time recovery. */
import { DateTime, SystemZone } from 'luxon';
import prettyMs from 'pretty-ms';
import { UserError } from '../../lib/errors.js';
import { readTime, resemblesTime, timeExample, type Present } from './typed-time.js';

export type RecoveryTarget =
  | { readonly kind: 'latest' }
  /** Milliseconds since 1970, and the further digits of a time in microseconds. */
  | { readonly kind: 'time'; readonly at: number; readonly microseconds?: string }
  /** The end of that backup. */
  | { readonly kind: 'backup'; readonly name: string }
  /** The name given to pg_create_restore_point(). */
  | { readonly kind: 'name'; readonly name: string };

const backupName = /^\d{8}-\d{6}F(_\d{8}-\d{6}[DI])?$/;
/** Not taken for restore points, because the search for one restores every backup before it fails. */
const informalTime = /^(now|today|yesterday)$|\sago$|^(today|yesterday|\d+[./]\d+[./]\d+),? \d{1,2}:\d{2}/i;
const sinceEpoch = /^@?1\d{9}(\d{3}|\.\d+)?$/;
/** A misspelled `latest`, or an LSN. */
const resemblesLatest = /^(la?t?e?st|la[a-z]{2,3}st?|lastet|lates|latests|latets|newest|[\da-f]{1,8}\/[\da-f]{1,8})$/i;
const orRestorePoint = 'If a restore point has that name, add --restore-point';
const longestName = 63;

const thisMachine = (): Present => ({ now: Date.now(), zone: SystemZone.instance });

/** A time without a zone is local time. Text that is not wholly a time names a restore point. @throws UserError */
export function parseRecoveryTarget(text: string, present = thisMachine()): RecoveryTarget {
  const given = text.trim();
  if (given.toLowerCase() === 'latest') return { kind: 'latest' };
  if (backupName.test(given)) return { kind: 'backup', name: given };
  const time = readTime(given, present);
  if (time !== undefined) {
    if ('problem' in time) throw new UserError(`"${given}": ${time.problem}. ${orRestorePoint}`);
    return { kind: 'time', at: time.at, microseconds: time.microseconds ?? '' };
  }
  if (!/^\d{4}-|^\d{1,2}:\d{2}/.test(given) && !informalTime.test(given)) return parseRestorePoint(given);
  const form = `write it as ${timeExample}, followed by a zone such as UTC, +01 or Europe/Berlin unless it is local time. ${orRestorePoint}`;
  if (/^now$/i.test(given))
    throw new UserError(
      `"${given}" cannot be restored, because the backups always lag behind the present; write latest for the newest moment that they have`,
    );
  if (/\sago$/i.test(given))
    throw new UserError(
      `"${given}" is no exact time; write a number of seconds, minutes, hours, days or weeks, as in "90 minutes ago"`,
    );
  if (/\S[T ].*\d:\d{2}|:\d{2} .*\d{2}[./-]\d/i.test(given))
    throw new UserError(`"${given}" is not a valid time; ${form}`);
  throw new UserError(`"${given}" needs both a date and a time; ${form}`);
}

/** The restore point of that name, whatever else the name looks like. @throws UserError */
export function parseRestorePoint(text: string): RecoveryTarget {
  const name = text.trim();
  if (name === '' || name.length > longestName || /[^\x20-\x7e]/.test(name))
    throw new UserError(
      `"${name.slice(0, longestName)}" is not a recovery target; write latest, a time, a backup's name or that of a restore point`,
    );
  return { kind: 'name', name };
}

/** What was understood, so that a user can stop a restore that was not meant. */
export function recoveryTargetText(moment: RecoveryTarget, { now, zone } = thisMachine()): string {
  if (moment.kind === 'latest') return 'the newest moment in the archive';
  if (moment.kind === 'backup') return `the end of backup ${moment.name}`;
  if (moment.kind === 'name') {
    const doubt =
      sinceEpoch.test(moment.name) || resemblesTime(moment.name)
        ? `. That is not read as a time: for one, press Ctrl-C and write it as ${timeExample}`
        : resemblesLatest.test(moment.name)
          ? '. If you made none of that name, press Ctrl-C and write latest or a time'
          : '';
    return `the restore point "${moment.name}", which is searched for in every backup${doubt}`;
  }
  const local = DateTime.fromMillis(moment.at, { zone, locale: 'en' });
  const fraction = `.${local.toFormat('SSS')}${moment.microseconds ?? ''}`.replace(/\.?0*$/, '');
  const shown = (time: DateTime) => `${time.toFormat('ccc yyyy-MM-dd HH:mm:ss')}${fraction}`;
  const here = local.offset === 0 ? '' : ` (${shown(local)} in ${zone.name})`;
  const distance = prettyMs(Math.abs(now - moment.at), { secondsDecimalDigits: 0, unitCount: 2 });
  return `${shown(local.toUTC())} UTC${here}, ${distance} ${moment.at > now ? 'from now' : 'ago'}`;
}

/** The first line of a restore. A restore point that is named like a time would otherwise give other data unnoticed. */
export function restoreAnnouncement(moment: RecoveryTarget, present = thisMachine()): string {
  return `restores to ${recoveryTargetText(moment, present)}${moment.kind === 'time' ? `. ${orRestorePoint}` : ''}`;
}

/** The target as an input line of `pgraft-node restore`. */
export function recoveryTargetLine(moment: RecoveryTarget): string {
  if (moment.kind === 'latest') return 'to=latest';
  if (moment.kind !== 'time') return `to=${moment.kind} ${moment.name}`;
  return `to=time ${exactTime(moment)}`;
}

/** In UTC, in a form that both PostgreSQL and `--to` read. */
export function exactTime({ at, microseconds = '' }: Extract<RecoveryTarget, { kind: 'time' }>): string {
  return `${new Date(at).toISOString().replace('T', ' ').replace('Z', '')}${microseconds}+00`;
}
