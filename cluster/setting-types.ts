/** Schemas that several settings share: bounded numbers, optional features and lists of names. Pure. */
import { z } from 'zod';

export function numberBetween(low: number, high: number, what: string) {
  const error = `choose ${what}, a whole number from ${low} to ${high}`;
  return z.int({ error }).min(low, { error }).max(high, { error });
}

/** An object with exactly these keys. `example` is suggested when the value is not an object. */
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

/** Follows Debian policy. apt-get would read a leading hyphen as an option, and a trailing one as "remove". */
const packages: NameList = {
  pattern: /^[a-z0-9][a-z0-9+.-]*[a-z0-9+.]$/,
  mistake: 'is not the name of a Debian package; write it without a version, such as postgresql-17-pgvector',
};

/** pgraft is always loaded, so listing it is allowed and has no effect. */
export const libraryList = nameList(libraries).transform((names) => names.filter((name) => name !== 'pgraft'));

/** Sorted, because the order does not affect the image. */
export const packageList = nameList(packages).transform((names) => [...names].sort());

/** Parse a variable: a JSON array, or comma-separated names. */
export function namesFromText(text: string): unknown {
  if (!text.trimStart().startsWith('[')) return text.split(',').map((name) => name.trim());
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

function nameList({ pattern, mistake }: NameList) {
  return z
    .array(z.unknown(), { error: 'not a list of names; write ["one", "two"], or in a variable one,two' })
    .transform((names, context): readonly string[] => {
      const wrong = names.filter((name) => typeof name !== 'string' || !pattern.test(name));
      for (const name of wrong) context.addIssue({ code: 'custom', message: `${JSON.stringify(name)} ${mistake}` });
      return wrong.length > 0 ? z.NEVER : [...new Set(names as string[])];
    });
}
