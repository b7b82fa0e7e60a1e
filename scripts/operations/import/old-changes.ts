/**
 * The record of what an import has changed on the old server. It is the comment of a role there, so it is written in
 * the transaction of each change, and no dump and no publication has it.
 *
 * The superuser runs the record's statements. So the role is a superuser without a login: no other role can create such
 * a role, or change its comment.
 */
import * as z from 'zod';
import { readRows, runSql, type Session } from '../../access/programs.js';
import { escapeLiteral as literal } from '../../access/sql.js';
import { orUndefined } from '../../lib/errors.js';
import type { Import, OldChange } from './types.js';

const recordSchema = z.object({
  id: z.string().regex(/^[0-9a-f]{16}$/),
  cluster: z.string(),
  /** The database of the cluster. */
  into: z.string(),
  way: z.enum(['dump', 'subscription']),
  asSuperuser: z.boolean(),
  /** In the order of the changes. */
  undo: z.array(z.string()),
  /** The statements that take back the lock-out. Empty while the database is open. */
  reopen: z.array(z.string()),
});

export type OldRecord = Readonly<z.infer<typeof recordSchema>>;
type List = 'undo' | 'reopen';

/** Named by the old database, so that a second import of that database cannot create it. */
const roleSql = `(select 'pgraft_import_of_' || oid from pg_database where datname = current_database())`;
const recordSql = `(select shobj_description(oid, 'pg_authid') from pg_roles where rolname = ${roleSql} and rolsuper)`;

/** A change that waits for a lock blocks the application's queries behind it. The role keeps event triggers from firing. */
const begin = `begin; set local lock_timeout = '3s'; set local session_replication_role = replica;`;

/** The record of the unfinished import of that database, into whichever cluster. */
export async function readRecord(old: Session): Promise<OldRecord | undefined> {
  const [row] = await readRows<{ text: string | null }>(old, `select ${recordSql} as text`);
  return recordSchema.safeParse(orUndefined(() => JSON.parse(row?.text ?? '') as unknown)).data;
}

/** Creates the record if there is none. The statements fail if the record is that of another import. */
function ownRecordSql({ id, live, database, way, asSuperuser }: Import): string {
  const first = JSON.stringify({ id, cluster: live.prefix, into: database, way, asSuperuser, undo: [], reopen: [] });
  const body = `begin
    if ${recordSql}::jsonb ->> 'id' = '${id}' then return; end if;
    execute format('create role %I superuser nologin', ${roleSql});
    execute format('comment on role %I is %L', ${roleSql}, ${literal(first)});
  end`;
  return `do ${literal(body)};`;
}

/** @param value an expression of type jsonb, in which `list` is the former value */
function setListSql(name: List, value: string): string {
  return `select format('comment on role %I is %L', ${roleSql}, jsonb_set(record, '{${name}}', ${value}))
            from (select ${recordSql}::jsonb) r (record), jsonb_extract_path(record, '${name}') list \\gexec\n`;
}

/** Makes the changes and records them, in one transaction. With no change, it only creates the record. */
export async function changeOld(run: Import, changes: readonly OldChange[], list: List = 'undo'): Promise<void> {
  if (run.way === 'trial') throw new Error('a trial must not change the old server');
  const undo = literal(JSON.stringify(changes.map((change) => change.undo)));
  const statements = changes.map(({ sql }) => `${sql};`);
  const script = [begin, ownRecordSql(run), ...statements, setListSql(list, `list || ${undo}::jsonb`), 'commit'];
  await runSql(run.workspace.old, script.join('\n'));
}

/** Takes back the changes of one list, the newest first. Each leaves the record in the transaction that undoes it. */
export async function undoChanges(old: Session, list: List): Promise<void> {
  const statements = (await readRecord(old))?.[list] ?? [];
  const steps = statements.map((sql) => `${begin}\n${sql};\n${setListSql(list, 'list - (-1)')} commit;`);
  if (steps.length > 0) await runSql(old, steps.reverse().join('\n'));
}

/** A lock-out that is still in the record stays in force. */
export async function removeRecord(old: Session): Promise<void> {
  await runSql(old, `select format('drop role if exists %I', ${roleSql}) \\gexec`);
}
