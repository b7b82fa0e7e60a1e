/** What the checks of an import find, and the one message that has all of it. Pure. */
import { terminalLine } from '../../../lib/terminal-text.js';

type Fields = Readonly<Record<string, unknown>>;

/** What the declaration needs, in the form of the settings. A list is given whole, and an object only in part. */
export interface Edit {
  readonly postgresVersion?: number;
  readonly roles?: Readonly<Record<string, Fields>>;
  readonly databases?: Readonly<Record<string, Fields>>;
  readonly packages?: readonly string[];
  readonly preloadLibraries?: readonly string[];
  readonly postgresSettings?: Fields;
}

export interface Finding {
  /** With its cause and its fix. */
  readonly text: string;
  /** The import works despite it. @default false */
  readonly isNote?: boolean;
  readonly edit?: Edit;
}

/** Where the cluster is declared, and the command that deploys it. */
export interface Declaring {
  readonly isOwnStack: boolean;
  readonly deploy: string;
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function merged(one: unknown, other: unknown): unknown {
  if (Array.isArray(one) && Array.isArray(other)) return [...new Set<unknown>([one, other].flat())];
  if (!isFields(one) || !isFields(other)) return other;
  const all = new Map(Object.entries(one));
  for (const [key, value] of Object.entries(other)) all.set(key, merged(all.get(key), value));
  return Object.fromEntries(all);
}

function inCode(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(inCode).join(', ')}]`;
  if (isFields(value)) {
    const entries = Object.entries(value).map(([key, inner]) => `${keyInCode(key)}: ${inCode(inner)}`);
    return entries.length === 0 ? '{}' : `{ ${entries.join(', ')} }`;
  }
  return typeof value === 'string' && !/['\\\p{Cc}]/u.test(value) ? `'${value}'` : JSON.stringify(value);
}

function keyInCode(key: string): string {
  if (key === '__proto__') return `['${key}']`;
  return /^[a-z_]\w*$/i.test(key) ? key : inCode(key);
}

/** The members of an object, as props or as JSON, with a line for each role and each database. */
function editLines(edit: Fields, isOwnStack: boolean): string[] {
  const [key, shown] = isOwnStack ? [keyInCode, inCode] : [JSON.stringify, JSON.stringify];
  const members = (fields: Fields, isTop: boolean): string[] =>
    Object.entries(fields).flatMap(([name, value], index, all) => {
      const comma = isOwnStack || index < all.length - 1 ? ',' : '';
      if (!isTop || !isFields(value)) return `${key(name)}: ${shown(value)}${comma}`;
      return [`${key(name)}: {`, ...members(value, false).map((line) => `  ${line}`), `}${comma}`];
    });
  return members(edit, true);
}

/** Undefined if the import can begin. The edit has that of the notes too, so that one deploy does it all. */
export function refusalOf(findings: readonly Finding[], { isOwnStack, deploy }: Declaring): string | undefined {
  const problems = findings.filter(({ isNote }) => isNote !== true);
  if (problems.length === 0) return undefined;
  const notes = findings.filter(({ isNote }) => isNote === true);
  const items = (some: readonly Finding[]) => some.map(({ text }) => `- ${text}`);
  const edit = findings.reduce<unknown>((all, one) => merged(all, one.edit ?? {}), {}) as Fields;
  const place = isOwnStack ? "the cluster's props" : 'the "context" of cdktf.json';
  const lines = [
    'the database cannot be imported yet, and nothing was changed:',
    ...items(problems),
    ...(notes.length > 0 ? ['', 'These points do not stop the import:', ...items(notes)] : []),
    ...(Object.keys(edit).length > 0
      ? [
          ...['', `Merge this into ${place}, run ${deploy}, and then repeat the import:`, ''],
          ...editLines(edit, isOwnStack).map((line) => `  ${line}`),
        ]
      : []),
  ];
  return lines.map(terminalLine).join('\n');
}

/** One line for each, for an import that begins. */
export function notesOf(findings: readonly Finding[], { isOwnStack }: Declaring): string[] {
  return findings.map(({ text, edit }) =>
    edit === undefined ? text : `${text}: ${(isOwnStack ? inCode : JSON.stringify)(edit)}`,
  );
}
