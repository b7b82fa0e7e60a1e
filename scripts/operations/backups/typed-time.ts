/**
 * Reads a time as people type it. chrono reads dates and durations, and Luxon knows the zones. chrono is made to find
 * dates in prose and guesses what is missing, so only a reading of the whole text that needed no guess counts. Pure.
 */
import { casual, GB, type Chrono } from 'chrono-node/en';
import { DateTime, type Zone } from 'luxon';
import { readDuration } from '../../../cluster/settings/duration.js';
import { instantOf, isZone, zoneOf, type Reading } from './time-zones.js';

export interface Present {
  /** Milliseconds since 1970. */
  readonly now: number;
  /** The zone of a time that names none. */
  readonly zone: Zone;
}

export const timeExample = '2026-12-21 18:00:00';

const clockPattern =
  /(?:^|\s|(?<=\d)T)(?:at )?(?<hour>\d{1,2})(?::(?<minute>\d{2})(?::(?<second>\d{2})(?:[.,](?<fraction>\d+))?)?|(?= ?[ap]m\b))(?: ?(?<half>[ap])m\b)?(?![\d:])/i;
const dateUnits = ['year', 'month', 'day'] as const;

/** @returns undefined unless the whole text is a date with a time of day, or a duration with "ago" */
export function readTime(typed: string, present: Present): (Reading & { readonly microseconds?: string }) | undefined {
  // JavaScript ends its dates with the zone's name in parentheses, after the offset
  const text = typed.replaceAll(/[^\S\n]+/g, ' ').replace(/(?<=GMT[+-]\d{4}) \(.+\)$/, '');
  const match = clockPattern.exec(text);
  if (match === null) return readAgo(text, present.now);
  const { hour = '', minute = '0', second = '0', fraction = '', half } = match.groups ?? {};
  const after = text.slice(match.index + match[0].length).split(' ');
  const words = after.filter((word) => word !== '');
  const zone = [words[0], words.at(-1)].find((word) => word !== undefined && isZone(word)) ?? '';
  const dateText = [text.slice(0, match.index), ...words.filter((word) => word !== zone)].join(' ');
  const today = DateTime.fromMillis(present.now, { zone: zoneOf(zone, present.zone) ?? present.zone });
  const date = readDate(dateText.replaceAll(/[, ]+/g, ' ').trim(), today);
  if (date === undefined || 'problem' in date) return date;
  const hours = half === undefined ? Number(hour) : (Number(hour) % 12) + (half.toLowerCase() === 'p' ? 12 : 0);
  const millisecond = Number(fraction.slice(0, 3).padEnd(3, '0'));
  const clock = DateTime.utc(date.year, date.month, date.day, hours, Number(minute), Number(second), millisecond);
  if (!clock.isValid || (half !== undefined && Number(hour) > 12))
    return { problem: `that is not a valid time; write it as ${timeExample}` };
  return { ...instantOf(clock, zone, present.zone), microseconds: fraction.slice(3, 6) };
}

/** Whether someone may have meant `text` as a time, although readTime() cannot read it. */
export function resemblesTime(text: string): boolean {
  const isDate = /^(\d{1,2}[./-]\d{1,2}[./-]\d{4}|\d{4}[./]\d{1,2}[./]\d{1,2})$/.test(text);
  return isDate || /\d:\d\d/.test(text) || readWhole(casual, text, new Date()) !== undefined;
}

function readDate(text: string, today: DateTime): DateTime | { readonly problem: string } | undefined {
  const iso = /^(\d{4})-(\d{2})-(\d{2})$/.exec(text);
  if (iso !== null) return DateTime.utc(Number(iso[1]), Number(iso[2]), Number(iso[3]));
  // without its century, 10.11.12 may begin with the year
  if (!/\b\d{4}\b|^(today|yesterday|\w+ days? ago)$/i.test(text) || isVague(text)) return undefined;
  const [, weekday, rest = text] = /^(mon|tue|wed|thu|fri|sat|sun)[a-z]* (.+)$/i.exec(text) ?? [];
  const reference = new Date(today.year, today.month - 1, today.day, 12);
  // nobody writes the month first with dots
  const [one, other] = (/^\d{1,2}\.\d/.test(rest) ? [GB] : [GB, casual])
    .flatMap((parser) => readWhole(parser, rest, reference) ?? [])
    .filter((found) => dateUnits.every((unit) => found.isCertain(unit)))
    // a second time or zone would be ignored
    .filter((found) => !found.isCertain('hour') && !found.isCertain('timezoneOffset'))
    .map((found) => DateTime.utc(found.get('year') ?? 0, found.get('month') ?? 0, found.get('day') ?? 0));
  if (one === undefined) return undefined;
  const iso8601 = (date: DateTime) => date.toFormat('yyyy-MM-dd');
  if (other !== undefined && !one.equals(other))
    return { problem: `the date may be ${iso8601(one)} or ${iso8601(other)}; write one of these` };
  const actual = one.setLocale('en').toFormat('cccc');
  if (weekday !== undefined && !actual.toLowerCase().startsWith(weekday.toLowerCase()))
    return { problem: `${iso8601(one)} is a ${actual}; correct the date or the weekday` };
  return one;
}

/** A day is 24 hours here, also when the clocks were changed meanwhile. */
function readAgo(text: string, now: number): Reading | undefined {
  const duration = /^(.*)\sago$/is.exec(text)?.[1];
  if (duration === undefined || isVague(text)) return undefined;
  const milliseconds = countBack(text) ?? readDuration(duration, 'ms');
  if (milliseconds === undefined || !DateTime.fromMillis(now - milliseconds).isValid) return undefined;
  return { at: now - Math.round(milliseconds) };
}

/** Milliseconds. chrono also reads "2 days before 1 week ago", and rounds a fraction to the next smaller unit. */
function countBack(text: string): number | undefined {
  // chrono counts back on this machine's calendar, so it starts from a day that is far from any change of the clocks
  const found = readWhole(casual, text, new Date(2001, 0, 20, 12));
  if (found === undefined) return undefined;
  const units = [...dateUnits, 'hour', 'minute', 'second', 'millisecond'] as const;
  const then = DateTime.fromObject(Object.fromEntries(units.map((unit) => [unit, found.get(unit)])), { zone: 'utc' });
  return Date.UTC(2001, 0, 20, 12) - then.toMillis();
}

/** chrono has numbers for these words. Months and years differ in length. */
function isVague(text: string): boolean {
  return /few|several|couple|about|around|roughly|approx|~|(\b|\d)(mos?|mons?|mths?|months?|qtrs?|quarters?|y|yrs?|years?)\b.* ago/i.test(
    text,
  );
}

function readWhole(parser: Chrono, text: string, reference: Date) {
  const [result] = parser.parse(text, reference);
  return result?.text === text && !result.end ? result.start : undefined;
}
