/** Settings that are off, on with all defaults, or an object. Pure. */
import { z } from 'zod';

export function numberBetween(low: number, high: number, what: string) {
  const error = `choose ${what}, a whole number from ${low} to ${high}`;
  return z.int({ error }).min(low, { error }).max(high, { error });
}

/** `true` is all defaults. */
export function optional<S extends z.ZodType>(settings: S) {
  return z
    .preprocess((value) => {
      if (value === true) return {};
      return value === false ? undefined : value;
    }, settings.optional())
    .optional();
}


interface NameList {
  /** What a name looks like. */
  readonly pattern: RegExp;
  /** What a name that does not look so is not, and what to write instead. */
  readonly mistake: string;
}

const libraries: NameList = {
  pattern: /^[A-Za-z_][A-Za-z0-9_-]*$/,
  mistake: 'is no name of a library; write it without directory and ending, such as pg_stat_statements',
};

/** By Debian's policy; a hyphen first would be an option of apt-get, and one at the end has it remove the package. */
const packages: NameList = {
  pattern: /^[a-z0-9][a-z0-9+.-]*[a-z0-9+.]$/,
  mistake: 'is no name of a Debian package; write it without a version, such as postgresql-17-pgvector',
};

/** The extension itself is loaded always, so naming it is no mistake and changes nothing. */
export const libraryList = nameList(libraries).transform((names) => names.filter((name) => name !== 'pgraft'));

/** In one order, since another one gives the same image. */
export const packageList = nameList(packages).transform((names) => [...names].sort());

/** A variable's text: a JSON array, or names with commas between them. */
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
