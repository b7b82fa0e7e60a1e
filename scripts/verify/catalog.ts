/** Lists what a database contains, as its primary has it. */
import * as z from 'zod';
import type { Sql } from '../access/sql.js';
import { deadlineFor, type Inspection, type Subject } from './inspection.js';
import type { Server } from './replay.js';
import type { Check } from '../access/verification.js';

const relationSchema = z.object({
  oid: z.number(),
  /** With its schema, and quoted. Changes when the relation is renamed meanwhile. */
  name: z.string(),
  /** pg_class.relkind: table, materialized view, TOAST table, index, sequence. */
  kind: z.enum(['r', 'm', 't', 'i', 'S']),
  /** The access method; null for a sequence. */
  method: z.string().nullable(),
  logged: z.boolean(),
  /** False for a materialized view that cannot be read before its first refresh. */
  populated: z.boolean(),
  /** A system catalog. */
  system: z.boolean(),
  /** The table of an index. */
  parent: z.number().nullable(),
  /** Its TOAST table, or 0. */
  toast: z.number(),
  /** Its filenode; 0 if it was dropped just now. */
  file: z.number(),
  /** The columns that are on disk, quoted; null unless others are computed when they are read. */
  stored: z.array(z.string()).nullable(),
});

export type Relation = z.infer<typeof relationSchema>;

/** An index that is still being built, or dropped, does not match its table. */
const relationsSql = `
  select c.oid, format('%I.%I', n.nspname, c.relname) as name, c.relkind as kind, a.amname as method,
         c.relpersistence = 'p' as logged, c.relispopulated as populated, n.nspname = 'pg_catalog' as system,
         i.indrelid as parent, c.reltoastrelid as toast, coalesce(pg_relation_filenode(c.oid), 0) as file,
         (select case when bool_or(attgenerated = 'v') then array_remove(array_agg(
                        case when attgenerated <> 'v' then quote_ident(attname) end order by attnum), null) end
            from pg_attribute where attrelid = c.oid and attnum > 0 and not attisdropped) as stored
    from pg_class c
    join pg_namespace n on n.oid = c.relnamespace
    left join pg_am a on a.oid = c.relam
    left join pg_index i on i.indexrelid = c.oid
   where c.relkind in ('r', 'm', 't', 'i', 'S') and c.relpersistence <> 't'
     and (c.relkind <> 'i' or (i.indisvalid and i.indisready and i.indislive))
     and (not c.relisshared or current_database() = 'postgres')`;

/** One database, with a session on each server. */
export class Database {
  readonly name: string;
  readonly oid: number;

  constructor(
    { name, oid }: Pick<Database, 'name' | 'oid'>,
    readonly inspection: Inspection,
    private readonly sql: Sql,
  ) {
    this.name = name;
    this.oid = oid;
  }

  /** @param bytes that the statement reads, for its deadline */
  async query({ endpoint }: Server, text: string, values: readonly unknown[] = [], bytes = 0) {
    return this.sql.query(endpoint, text, { values, deadline: deadlineFor(bytes) });
  }

  /** The shared catalogs are listed in database postgres only. */
  async relations(): Promise<Relation[]> {
    return z.array(relationSchema).parse(await this.query(this.inspection.primary, `${relationsSql} order by c.oid`));
  }

  /** The database itself, or one of its relations, as the subject of a check. */
  subject(check: Check = 'table', relation?: Relation): Subject {
    if (relation === undefined) return { check, database: this.name, exists: async () => this.#exists() };
    return { check, database: this.name, relation: relation.name, exists: async () => this.#has(relation) };
  }

  /** Call it before a finding names the relation: it is read by its oid, and may have been renamed since it was listed. */
  async updateName(relation: Relation): Promise<void> {
    await this.#has(relation);
  }

  async #exists(): Promise<boolean> {
    const text = 'select from pg_database where oid = $1 and datconnlimit <> -2';
    const { endpoint } = this.inspection.primary;
    const look = async (sql: Sql) => sql.query(endpoint, text, { values: [this.oid], deadline: deadlineFor() });
    return this.inspection.withSessions({}, look).then(
      (rows) => rows.length > 0,
      () => true, // unknown is not absent
    );
  }

  /** SET UNLOGGED and REFRESH … WITH NO DATA discard the old contents as DROP does. */
  async #has(relation: Relation): Promise<boolean> {
    try {
      const [row] = await this.query(this.inspection.primary, `${relationsSql} and c.oid = $1`, [relation.oid]);
      if (row === undefined) return false;
      const now = relationSchema.parse(row);
      relation.name = now.name;
      relation.stored = now.stored;
      return now.logged === relation.logged && now.populated === relation.populated;
    } catch {
      return this.#exists();
    }
  }
}
