/**
 * Checks tables and B-tree indexes with amcheck, as pg_amcheck --heapallindexed does. Calling its functions directly
 * gives a SQLSTATE for each relation, which tells damage from a dropped table or a recovery conflict.
 */
import { blocksFor, rangesOf, type TableSize } from './blocks.js';
import type { Database, Relation } from './catalog.js';
import { Damage, deadlineFor } from './inspection.js';
import type { Server } from './replay.js';

const statementBytes = 16 * 1024 ** 2;

export interface StructureCheck {
  readonly database: Database;
  /** The quoted schema of amcheck. */
  readonly schema: string;
  /** Of the table. */
  readonly size: TableSize;
  readonly servers: readonly Server[];
}

/** A range must lie inside the table, whose length differs between servers while it changes. */
const heapSql = (schema: string) => `
  select blkno, msg
    from (select pg_relation_size($1::oid) / 8192 as blocks offset 0) as size,
         ${schema}.verify_heapam($1::oid::regclass, true, true, 'none'::text, $2::bigint, least($3::bigint, blocks) - 1)
   where $2::bigint < blocks`;

/** @returns the servers on which the table is sound */
export async function checkTable(
  table: Relation,
  { database, schema, size, servers }: StructureCheck,
  progress: (share: number) => void,
): Promise<readonly Server[]> {
  let sound = servers;
  for (const { from, to } of rangesOf({ from: 0, to: size.blocks }, blocksFor(statementBytes, size), true)) {
    progress(from / Math.max(size.blocks, 1));
    const answers = await database.inspection.ask(sound, database.subject('table', table), async (server) => {
      const [first] = await database.query(server, heapSql(schema), [table.oid, from, to], statementBytes);
      if (first !== undefined) throw new Damage(`block ${String(first['blkno'])}: ${String(first['msg'])}`);
    });
    sound = sound.filter((server) => answers.has(server));
  }
  return sound;
}

/** Also checks that the index has an entry for every row, which reads the whole table. */
export async function checkIndex(index: Relation, { database, schema, size, servers }: StructureCheck): Promise<void> {
  const text = `select ${schema}.bt_index_check($1::oid::regclass, true)`;
  const check = async () => {
    await database.inspection.ask(servers, database.subject('index', index), async (server) =>
      database.query(server, text, [index.oid], 2 * size.bytes),
    );
  };
  await (size.bytes > statementBytes ? withoutPruning(database, check) : check());
}

/**
 * An index is checked in one statement. If the primary removed old rows meanwhile, a standby would stop replaying for
 * that statement, and then cancel it. An older snapshot on the primary keeps those rows.
 */
async function withoutPruning({ name, inspection }: Database, work: () => Promise<void>): Promise<void> {
  await inspection.withSessions({ database: name }, async (sql) => {
    const text = 'begin isolation level repeatable read read only; select 1';
    // without the snapshot the check is still right, and reports a conflict as a gap
    await sql.query(inspection.primary.endpoint, text, { deadline: deadlineFor() }).catch(() => undefined);
    await inspection.catchUp();
    await work();
  });
}
