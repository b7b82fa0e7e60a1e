/**
 * Finds a migration on the old server, which a subscription does not carry. The old schema is compared with itself as it
 * was before the copy got it. The copy would not do for that, because it has other owners and may print definitions
 * differently.
 */
import { createHash } from 'node:crypto';
import * as z from 'zod';
import { readRows, runProgram, runSql } from '../../../access/programs.js';
import { escapeLiteral as literal } from '../../../access/sql.js';
import { orUndefined, UserError } from '../../../lib/errors.js';
import { terminalLine } from '../../../lib/terminal-text.js';
import { someOf } from '../../../preflight/findings.js';
import type { Import } from '../types.js';
import { readerName, startOver } from './names.js';

/** A hash of each object's definition, by the object's kind and name. */
export type Fingerprint = Readonly<Record<string, string>>;

const heading = /^--\n-- Name: (.*); Type: (.*?); Schema: (.*); Owner: .*\n--\n/gm;
/** The import itself changes identities, and pg_dump ends with a random key. */
const ignored =
  /^ALTER TABLE ONLY (?:"[^"]*"|[^\s"])+ REPLICA IDENTITY (?:FULL|NOTHING);$|^\\unrestrict .*$|^-- PostgreSQL database dump complete$|^--$|^SET default_table\w+ = .*$/gm;

/** @param dump what pg_dump prints for a schema */
export function fingerprintOf(dump: string): Fingerprint {
  const parts = dump.split(heading).slice(1);
  const hashes = new Map<string, string>();
  for (let index = 0; index < parts.length; index += 4) {
    const [name = '', kind = '', schema = '', definition = ''] = parts.slice(index, index + 4);
    const object = `${kind.toLowerCase()} ${name}${schema === '-' ? '' : ` in ${schema}`}`;
    const text = (hashes.get(object) ?? '') + definition.replace(ignored, '').replace(/\n+/g, '\n').trim();
    hashes.set(object, createHash('sha256').update(text).digest('base64').slice(0, 12));
  }
  return Object.fromEntries(hashes);
}

export function changesBetween(before: Fingerprint, after: Fingerprint): string[] {
  return Object.keys({ ...before, ...after })
    .filter((object) => before[object] !== after[object])
    .map((object) => {
      if (before[object] === undefined) return `${object} is new`;
      return after[object] === undefined ? `${object} is gone` : `${object} has changed`;
    });
}

async function readFingerprint({ workspace }: Import): Promise<Fingerprint> {
  const command = ['pg_dump', '--schema-only', '--no-publications', '--no-subscriptions', '--encoding=UTF8'];
  return fingerprintOf(await runProgram({ session: workspace.old, command }));
}

/** It becomes the comment of the temporary login, which no dump has, and which is dropped at the end. */
export async function noteSchema(run: Import): Promise<void> {
  // a role's comment is read from databases of any encoding
  const text = Buffer.from(JSON.stringify(await readFingerprint(run))).toString('base64');
  await runSql(run.workspace.old, `comment on role ${readerName(run)} is ${literal(text)}`);
}

/** @throws UserError that names what has changed since noteSchema() */
export async function expectSameSchema(run: Import): Promise<void> {
  const select = `select shobj_description(to_regrole('${readerName(run)}'), 'pg_authid') as text`;
  const [[row], now] = await Promise.all([
    readRows<{ text: string | null }>(run.workspace.old, select),
    readFingerprint(run),
  ]);
  const json = orUndefined(() => JSON.parse(Buffer.from(row?.text ?? '', 'base64').toString()) as unknown);
  const noted = z.record(z.string(), z.string()).safeParse(json).data;
  if (noted === undefined)
    throw new UserError(`the old server has lost the role ${readerName(run)}, or its comment; ${startOver}`);
  const changes = changesBetween(noted, now);
  if (changes.length === 0) return;
  // the slot still has the rows that were written while a table had other columns, so taking such a change back is no help
  const onlyNew = changes.every((change) => change.endsWith(' is new'));
  throw new UserError(
    `the old database's schema has changed since it was copied, and a subscription carries only rows: ${terminalLine(someOf(changes))}; ` +
      `${onlyNew ? 'drop what is new if you do not need it, or ' : ''}${startOver}, and run no migration until the cut-over`,
  );
}
