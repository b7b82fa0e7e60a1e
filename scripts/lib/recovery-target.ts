/** Parses the target of a point-in-time recovery. */
import { UserError } from './errors.js';

export type RecoveryTarget =
  | { readonly kind: 'latest' }
  /** Milliseconds since 1970, and the further digits of a time in microseconds. */
  | { readonly kind: 'time'; readonly at: number; readonly microseconds?: string }
  /** The end of that backup. */
  | { readonly kind: 'backup'; readonly name: string }
  /** The name given to pg_create_restore_point(). */
  | { readonly kind: 'name'; readonly name: string };

const backupName = /^\d{8}-\d{6}F(_\d{8}-\d{6}[DI])?$/;
const time = /^(\d{4}-\d{2}-\d{2})[T ](\d{1,2}:\d{2}(?::\d{2}(?:\.\d+)?)?) ?(Z|UTC|[+-]\d{2}(?::?\d{2})?)?$/i;
/** Not taken for restore points, because the search for one restores every backup before it fails. */
const informalTime = /^(now|today|yesterday)$|\sago$|^(today|yesterday|\d+[./]\d+[./]\d+),? \d{1,2}:\d{2}/i;
const longestName = 63;

/** A time without a zone is local time. @throws UserError */
export function parseRecoveryTarget(text: string): RecoveryTarget {
  const given = text.trim();
  if (given.toLowerCase() === 'latest') return { kind: 'latest' };
  if (backupName.test(given)) return { kind: 'backup', name: given };
  const [, date = '', hours = '', zone = ''] = time.exec(given) ?? [];
  if (date !== '') {
    const offset = /^(utc|z)$/i.test(zone)
      ? 'Z'
      : zone.replace(/^([+-]\d{2}):?(\d{2})?$/, (_, h: string, m = '00') => `${h}:${m}`);
    const at = Date.parse(`${date}T${hours.replace(/^(\d):/, '0$1:')}${offset}`);
    // Date.parse() turns February 30 into March 2
    if (Number.isNaN(at) || !new Date(date).toISOString().startsWith(date))
      throw new UserError(`"${given}" is not a valid time; write it as 2026-12-21 18:00:00`);
    return { kind: 'time', at, microseconds: /\.\d{3}(\d{1,3})/.exec(hours)?.[1] ?? '' };
  }
  if (/^\d{4}-\d{2}-\d{2}[T ]\d{1,2}:\d{2}/.test(given))
    throw new UserError(
      `"${given}" is not a valid time; use 24 hours, and write the zone as UTC or as an offset such as +01`,
    );
  if (/^\d{4}-|^\d{1,2}:\d{2}/.test(given) || informalTime.test(given))
    throw new UserError(
      `"${given}" needs both a date and a time; write it as 2026-12-21 18:00:00, followed by a time zone unless it is local time`,
    );
  if (given === '' || given.length > longestName || /[^\x20-\x7e]/.test(given))
    throw new UserError(
      `"${given.slice(0, longestName)}" is not a recovery target; write latest, a time, a backup's name or that of a restore point`,
    );
  return { kind: 'name', name: given };
}

/** The target as an input line of `pgraft-node restore`. */
export function recoveryTargetLine(moment: RecoveryTarget): string {
  if (moment.kind === 'latest') return 'to=latest';
  if (moment.kind !== 'time') return `to=${moment.kind} ${moment.name}`;
  const utc = new Date(moment.at).toISOString().replace('T', ' ').replace('Z', '');
  return `to=time ${utc}${moment.microseconds ?? ''}+00`;
}
