/** Finds the unlogged tables and sequences in all databases of the primary. */
import * as z from 'zod';
import { isRefusal, messageOf } from '../lib/errors.js';
import type { Docker } from './docker.js';
import { askEachDatabase, databaseName, type DatabaseQuestion } from './each-database.js';

export interface UnloggedRelation {
  readonly database: string;
  /** With its schema, and quoted for SQL. */
  readonly name: string;
  readonly kind: 'table' | 'sequence';
}

export interface UnloggedRelations {
  readonly found: readonly UnloggedRelation[];
  /** Why there may be more; one clause each. */
  readonly problems: readonly string[];
}

const relation = z.object({ database: databaseName, name: z.string(), kind: z.enum(['table', 'sequence']) });

/** Such a sequence starts again together with its table, which loses nothing more. */
const belongsToUnloggedTable = `exists (
  select from pg_depend join pg_class owner on owner.oid = refobjid
   where classid = 'pg_class'::regclass and objid = c.oid and refclassid = classid and deptype in ('a', 'i')
     and owner.relpersistence = 'u')`;

/**
 * It reads only the catalog, so it waits for no table's lock and runs no owner's code. An empty table counts too,
 * because it may have rows by the time of the deploy.
 */
const question: DatabaseQuestion = {
  rows: `from pg_class c where relpersistence = 'u' and (relkind = 'r' or relkind = 'S' and not ${belongsToUnloggedTable})`,
  fields: `'name', relnamespace::regnamespace || '.' || quote_ident(relname),
    'kind', case relkind when 'r' then 'table' else 'sequence' end`,
  orderBy: 'relnamespace::regnamespace::text, relname',
};

/** Milliseconds, for all databases together. */
const deadline = 60_000;

export async function readUnloggedRelations(
  docker: Pick<Docker, 'exec'>,
  container: string,
): Promise<UnloggedRelations> {
  try {
    const answer = await askEachDatabase(docker, container, [question], { deadline });
    if (!answer.ok) return { found: [], problems: [`${container} could not be asked (${answer.problem})`] };
    const { answers, closed, unread } = answer.value;
    return {
      found: relation.array().parse(answers[0]),
      problems: [
        ...closed.map((name) => `database ${name} allows no connections`),
        ...unread.map((error) => `database ${error}`),
      ],
    };
  } catch (error) {
    if (!isRefusal(error)) throw error;
    return { found: [], problems: [messageOf(error)] };
  }
}
