/** Reads the declared extensions as they are installed, and the versions that the image has. It commits nothing. */
import type { DeclaredExtension } from '../../cluster/catalog.js';
import { escapeLiteral as literal } from '../access/sql.js';
import { codeOf, messageOf } from '../lib/errors.js';
import { moveSql, ownersRightsSql } from './extension-sql.js';
import type { Query } from './session.js';

export interface InstalledExtension {
  readonly name: string;
  readonly schema: string;
  readonly version: string;
  /** `version`, and if another is declared, those to which an update leads. */
  readonly reachable: readonly string[];
  /** The declared schemas to which PostgreSQL does not move it. */
  readonly refusedMoves: readonly { readonly to: string; readonly cause: string }[];
  /** The owner of the database has all its rights on it. */
  readonly isShared: boolean;
}

/** A version that CREATE EXTENSION can make. */
export interface Offer {
  readonly name: string;
  readonly version: string;
  readonly isDefault: boolean;
  /** The one that it prescribes. */
  readonly schema: string | null;
  readonly requires: readonly string[];
}

export const offersSql = `
  select name, version, version = default_version as "isDefault", schema, coalesce(requires::text[], '{}') as requires
    from pg_available_extension_versions() join pg_available_extensions() using (name)
   order by name, string_to_array(substring(version from '^\\d+(?:\\.\\d+)*'), '.')::numeric[], version`;

const reachableSql = `
  select target from pg_available_extensions() a, pg_extension_update_paths(a.name)
   where a.name = $1 and source = $2 and path is not null
   order by string_to_array(substring(target from '^\\d+(?:\\.\\d+)*'), '.')::numeric[], target`;

/** @param declared may have an extension twice: as deployed, and as declared now */
export async function readInstalled(
  database: string,
  declared: readonly DeclaredExtension[],
  query: Query,
): Promise<InstalledExtension[]> {
  const wishesFor = (name: string) => declared.filter((one) => one.name === name);
  const selects = [...new Set(declared.map(({ name }) => name))].map((name) => {
    const hasSchema = wishesFor(name).some(({ schema }) => schema !== undefined);
    return `
      select extname as name, nspname as schema, extversion as version,
             not exists (select from (${ownersRightsSql(name, hasSchema)}) rights where not granted) as "isShared"
        from pg_extension join pg_namespace n on n.oid = extnamespace where extname = ${literal(name)}`;
  });
  const rows = await query<Omit<InstalledExtension, 'reachable' | 'refusedMoves'>>(selects.join(' union all '), {
    database,
  });
  const installed: InstalledExtension[] = [];
  for (const row of rows) {
    const { name } = row;
    const wishes = wishesFor(name);
    const updates = wishes.some(({ version = row.version }) => version !== row.version)
      ? await query<{ target: string }>(reachableSql, { values: [name, row.version] })
      : [];
    const refusedMoves = [];
    for (const to of new Set(wishes.map(({ schema = row.schema }) => schema))) {
      const cause = to === row.schema ? undefined : await whyNotMoved(database, name, to, query);
      if (cause !== undefined) refusedMoves.push({ to, cause });
    }
    installed.push({ ...row, reachable: [row.version, ...updates.map(({ target }) => target)], refusedMoves });
  }
  return installed;
}

/** SQLSTATEs: not supported, a name that is taken, object_not_in_prerequisite_state. */
const refusing = /^(0A|42|55000)/;

/** No catalog shows every reason, so the move is tried and rolled back. */
async function whyNotMoved(database: string, name: string, schema: string, query: Query): Promise<string | undefined> {
  try {
    await query(`begin; ${moveSql(name, schema)}; rollback`, { database });
    return undefined;
  } catch (error) {
    if (!refusing.test(codeOf(error))) throw error;
    return messageOf(error);
  }
}
