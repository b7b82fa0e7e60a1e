/** Finds the instant that a clock's reading means in a zone, written as a name, an abbreviation or an offset. Pure. */
import { FixedOffsetZone, IANAZone, type DateTime, type Zone } from 'luxon';

/** The abbreviations of standard and of summer time, by a zone that has them. Intl knows only those of the locale. */
const usual: Readonly<Record<string, string>> = {
  'Europe/Lisbon': 'WET WEST',
  'Europe/London': 'GMT BST',
  'Europe/Berlin': 'CET CEST',
  'Europe/Vienna': 'MEZ MESZ',
  'Europe/Athens': 'EET EEST',
  'Europe/Moscow': 'MSK',
  'America/St_Johns': 'NST NDT',
  'America/Halifax': 'AST ADT',
  'America/New_York': 'EST EDT',
  'America/Chicago': 'CST CDT',
  'America/Denver': 'MST MDT',
  'America/Los_Angeles': 'PST PDT',
  'America/Anchorage': 'AKST AKDT',
  'Pacific/Honolulu': 'HST',
  'Africa/Lagos': 'WAT',
  'Africa/Maputo': 'CAT',
  'Africa/Nairobi': 'EAT',
  'Africa/Johannesburg': 'SAST',
  'Asia/Jerusalem': 'IST IDT',
  'Asia/Karachi': 'PKT',
  'Asia/Jakarta': 'WIB',
  'Asia/Makassar': 'WITA',
  'Asia/Jayapura': 'WIT',
  'Asia/Singapore': 'SGT',
  'Asia/Hong_Kong': 'HKT',
  'Asia/Seoul': 'KST',
  'Asia/Tokyo': 'JST',
  'Australia/Perth': 'AWST',
  'Australia/Adelaide': 'ACST ACDT',
  'Australia/Sydney': 'AEST AEDT',
  'Pacific/Guam': 'CHST',
  'Pacific/Auckland': 'NZST NZDT',
};

/** On a machine in one of these zones, `date` prints an abbreviation that means something else elsewhere. */
const regional: Readonly<Record<string, string>> = {
  'America/Havana': 'CST CDT',
  'Asia/Calcutta': 'IST',
  'Asia/Kolkata': 'IST',
  'Asia/Jerusalem': 'IST IDT',
  'Asia/Macau': 'CST',
  'Asia/Manila': 'PST',
  'Asia/Shanghai': 'CST',
  'Asia/Taipei': 'CST',
  'Europe/Dublin': 'GMT IST',
};

const offsetPattern = /^(?:UTC|GMT)?([+-])(\d{1,2}):?(\d{2})?$/i;
const advice = 'write the zone as a name such as Europe/Berlin, or as an offset such as +01';

/** An instant in milliseconds since 1970, or the cause and the fix. */
export type Reading = { readonly at: number } | { readonly problem: string };

/** Whether `word` is meant as a zone. It may still be an ambiguous or misspelt one. */
export function isZone(word: string): boolean {
  return /^(Z|UTC|[A-Z_]+(\/[\w+-]+)+)$/i.test(word) || offsetPattern.test(word) || homeOf(word) !== undefined;
}

/** The zone whose calendar `word` means. @returns undefined if there is no such zone */
export function zoneOf(word: string, local: Zone): Zone | undefined {
  if (word === '') return local;
  if (/^(Z|UTC|GMT)$/i.test(word)) return FixedOffsetZone.utcInstance;
  const [, sign, hours = '', minutes = '0'] = offsetPattern.exec(word) ?? [];
  if (sign !== undefined) {
    const offset = (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes));
    return Number(hours) < 24 && Number(minutes) < 60 ? FixedOffsetZone.instance(offset) : undefined;
  }
  const zone = IANAZone.create(homeOf(word, local)?.name ?? word);
  return zone.isValid ? zone : undefined;
}

/** @param clock the reading, as if it were UTC. @param word the zone; empty for `local` */
export function instantOf(clock: DateTime, word: string, local: Zone): Reading {
  const zone = zoneOf(word, local);
  if (zone === undefined) return { problem: `${word} is no time zone; ${advice}` };
  const home = zone.isUniversal ? undefined : homeOf(word, local);
  const possible = readingsIn(zone, clock);
  if (home === undefined) {
    const [first, second] = possible;
    if (first === undefined) return { problem: `the clocks of ${zone.name} skipped that time; write it in UTC` };
    if (second === undefined) return { at: first.toMillis() };
    const [one, other] = [first.toFormat('ZZ'), second.toFormat('ZZ')];
    return { problem: `that time came twice in ${zone.name}; write ${one} as its zone for the first, or ${other}` };
  }
  const offset = offsetsOf(zone, clock.year)[home.isSummer ? 1 : 0];
  const isLocal = offsetsOf(local, clock.year)[0] === offset;
  if (!home.isCertain && !(isLocal && zone.name.split('/')[0] === local.name.split('/')[0]))
    return { problem: `${word} is the name of several time zones; ${advice}` };
  // In July, CET may mean +01 or the time in Berlin. It is exact where the clocks never change, as with MST in Phoenix.
  const isInUse = [...possible, ...readingsIn(local, clock).filter(() => isLocal && !home.isSummer)].some(
    (reading) => reading.offset === offset,
  );
  if (!isInUse) return { problem: `${zone.name} was not on ${word} at that time; ${advice}` };
  return { at: clock.toMillis() - offset * 60_000 };
}

function homeOf(word: string, local?: Zone) {
  const abbreviation = word.toUpperCase();
  const own = Object.entries(regional).filter(([name]) => name === local?.name);
  const found = [...own, ...Object.entries(usual)].find(([, names]) => names.split(' ').includes(abbreviation));
  if (found === undefined) return undefined;
  const [name, names] = found;
  const isCertain = name === local?.name || !['CST', 'IST'].includes(abbreviation);
  return { name, isSummer: names.split(' ')[1] === abbreviation, isCertain };
}

/** The offsets of standard and of summer time, in minutes. */
function offsetsOf(zone: Zone, year: number): [number, number] {
  const offsets = [0, 6].map((month) => zone.offset(Date.UTC(year, month, 1)));
  return [Math.min(...offsets), Math.max(...offsets)];
}

/** None when the clocks were put forward past `clock`, and two when they were put back. The earlier is first. */
function readingsIn(zone: Zone, clock: DateTime): DateTime[] {
  return clock
    .setZone(zone, { keepLocalTime: true })
    .getPossibleOffsets()
    .filter((reading) => reading.toMillis() + reading.offset * 60_000 === clock.toMillis())
    .sort((one, other) => one.toMillis() - other.toMillis());
}
