/** The types of the settings' values: bounded numbers, optional features, names and lists of them. Pure. */
import { isIP } from 'node:net';
import * as z from 'zod';
import { shownJson } from '../../base/redact.mjs';
import { readCount, type Unit } from './duration.js';
import { ownedPostgresSetting, readPostgresSettings, refusedValue, repeatedNames, settingName } from './postgres.js';
import { eachMachine } from '../hosts.js';
import { packageName } from '../package-names.js';

/** The longest prefix for which the longest host name, `<prefix>-replica8`, still has at most 63 characters. */
const longestPrefix = 63 - '-replica8'.length;
export const lastPort = 65535;

export function numberBetween(low: number, high: number, what: string) {
  const error = `choose ${what}, a whole number from ${low} to ${high}`;
  return z.int({ error }).min(low, { error }).max(high, { error });
}

/**
 * An object with exactly these keys. `example` is suggested when the value is not an object.
 *
 * Its interface in the props is generated from zod's metadata: the object's `title`, and the `description` and
 * `propDefault` of each field, as in `Setting`.
 */
export function objectLike<Shape extends z.ZodRawShape>(example: string, shape: Shape) {
  return z.strictObject(shape, {
    error: (issue) => (issue.code === 'invalid_type' ? `not an object; write ${example}` : undefined),
  });
}

/** A feature that is `false` (off), `true` (on with all defaults) or an object of `settings`. */
export function optional<S extends z.ZodType>(settings: S) {
  return z
    .preprocess((value) => {
      if (value === true) return {};
      return value === false ? undefined : value;
    }, settings.optional())
    .optional();
}

interface NameList {
  /** Matches a valid name. */
  readonly pattern: RegExp;
  /** The cause and fix for an invalid name. */
  readonly mistake: string;
}

const libraries: NameList = {
  pattern: /^[A-Za-z_][A-Za-z0-9_-]*$/,
  mistake: 'is not the name of a library; write it without directory and ending, such as pg_stat_statements',
};

/** A name, or a path that is no URL. */
const packages: NameList = {
  pattern: new RegExp(String.raw`${packageName.source}|^(?!\w+://)\P{Cc}+\.deb$`, 'u'),
  mistake:
    'is not the name of a Debian package; write it without a version, such as postgresql-17-pgvector, or write the path of a .deb file that is kept with the code',
};

/** pgraft is always loaded, so listing it is allowed and has no effect. */
export const libraryList = nameList(libraries).transform((names) => names.filter((name) => name !== 'pgraft'));

/** Sorted, because the order does not affect the image. */
export const packageList = nameList(packages).transform((names) => [...names].sort());

function nameList({ pattern, mistake }: NameList) {
  return z
    .array(z.unknown(), { error: 'not a list of names; write ["one", "two"], or in a variable one,two' })
    .transform((names, context): readonly string[] => {
      const wrong = names.filter((name) => typeof name !== 'string' || !pattern.test(name));
      for (const name of wrong) context.addIssue({ code: 'custom', message: `${shownJson('', name)} ${mistake}` });
      return wrong.length > 0 ? z.NEVER : [...new Set(names as string[])];
    });
}

export const wholeNumber = (low: number, high: number, what: string) =>
  z.unknown().transform((value, context): number => {
    const cause = numberMistake(value, low, high);
    if (cause === undefined) return value as number;
    context.addIssue({ code: 'custom', message: `${cause}; choose ${what}, a whole number from ${low} to ${high}` });
    return z.NEVER;
  });

/** A number of `unit`, which may also be written as a duration. */
export function countOf<S extends z.ZodType>(unit: Unit, schema: S) {
  return z.preprocess((value) => (typeof value === 'string' ? (readCount(value, unit) ?? value) : value), schema);
}

export const port = wholeNumber(1, lastPort, 'a port');

export const flag = z.boolean({ error: 'neither true nor false; choose one of them' });

/** Without a wildcard. */
export function isDnsName(text: string): boolean {
  return /^(?=.{1,253}$)([a-z0-9_][a-z0-9_-]{0,62}\.)*(?!\d+$)[a-z0-9_][a-z0-9_-]{0,62}$/i.test(text);
}

export const bindAddress = z
  .string({ error: 'not an IP address; choose one of this machine, such as 127.0.0.1' })
  // Docker cannot publish ports on an address with a zone
  .refine((value) => value === eachMachine || (isIP(value) !== 0 && !value.includes('%')), {
    error: 'not an IP address; choose one of this machine, such as 127.0.0.1',
  })
  .transform(canonicalAddress);

/** Normalize an address as Docker does. Any other spelling would show as a change in every plan. */
function canonicalAddress(address: string): string {
  return isIP(address) === 6 ? new URL(`http://[${address}]`).hostname.slice(1, -1) : address;
}

const releaseForm = "write a version of Debian's package postgresql-17 or postgresql-18, such as 17.12-0+deb13u1";

export const postgresRelease = z
  .string({ error: `not text; ${releaseForm}` })
  .regex(/^\d+\.\d+[A-Za-z0-9.+~-]*$/, { error: `no release of PostgreSQL; ${releaseForm}` });

export const prefix = z.string({ error: 'not text; choose a name such as pgraft' }).superRefine((value, context) => {
  const cause = prefixMistake(value);
  if (cause !== undefined) context.addIssue({ code: 'custom', message: cause });
});

export const postgresSettings = z
  .record(z.string(), z.unknown(), { error: 'not an object of names and values; write {"work_mem": "64MB"}' })
  .superRefine((settings, context) => {
    for (const [name, value] of Object.entries(settings)) {
      const cause = postgresSettingMistake(name, value);
      if (cause !== undefined) context.addIssue({ code: 'custom', path: [name], message: cause });
    }
    for (const { name, first } of repeatedNames(settings))
      context.addIssue({ code: 'custom', path: [name], message: `the same setting as ${first}; keep one of them` });
  })
  .transform((settings): Readonly<Record<string, string>> => readPostgresSettings(settings));

function numberMistake(value: unknown, low: number, high: number): string | undefined {
  if (typeof value !== 'number') return 'not a number';
  if (value < low) return `below ${low}`;
  if (value > high) return `above ${high}`;
  return Number.isInteger(value) ? undefined : 'not whole';
}

export function prefixMistake(value: string): string | undefined {
  const fix = `use small letters, digits and "-", such as pgraft`;
  if (value.length === 0) return `empty; ${fix}`;
  if (value.length > longestPrefix) {
    return `${value.length} characters, and host names have room for ${longestPrefix}; choose a shorter one`;
  }
  if (/[A-Z]/.test(value)) return `has capital letters; ${fix}`;
  if (/\s/.test(value)) return `has a space; ${fix}`;
  if (!/^[a-z0-9-]+$/.test(value)) return `has characters that a host name cannot have; ${fix}`;
  if (!/^[a-z].*(?<!-)$/.test(value)) return `does not start with a letter or ends with "-"; ${fix}`;
  return undefined;
}

/** @param allowed may be given here although the cluster owns them in postgresql.conf */
export function postgresSettingMistake(
  typed: string,
  value: unknown,
  allowed: readonly string[] = [],
): string | undefined {
  const name = settingName(typed);
  if (!['string', 'number', 'boolean'].includes(typeof value)) {
    return 'not text, a number, true or false; write the value as in postgresql.conf';
  }
  if (!/^[a-z_][a-z0-9_]*(\.[a-z_][a-z0-9_]*)?$/.test(name)) {
    return 'not the name of a PostgreSQL setting; write it as in postgresql.conf';
  }
  // eslint-disable-next-line no-control-regex -- a line feed would begin another setting
  if (/[\u0000-\u001f\u007f]/.test(String(value))) return 'has a control character; write the value on one line';
  const reason = allowed.includes(name) ? undefined : ownedPostgresSetting(name);
  return reason === undefined ? refusedValue(name, String(value)) : `belongs to the cluster (${reason}); remove it`;
}
