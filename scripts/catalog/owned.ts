/** Reads what roles own inside databases. It changes nothing. */
import type { Existing } from './existing.js';
import { inEachDatabase, type Query } from './session.js';

export interface Standing {
  readonly role: string;
  readonly database: string;
}

export interface Owned extends Standing {
  /** How many objects; at least one. */
  readonly number: number;
  /** The first few, such as `table public.orders`. None if the database allows no connection. */
  readonly examples: readonly string[];
}

/** pg_shdepend is shared by all databases, but only its own can name an object. REASSIGN OWNED passes over two catalogs. */
const ownedSql = `
  with owned as (
    select refobjid, classid, objid from pg_shdepend
     where deptype = 'o' and dbid = (select oid from pg_database where datname = $1)
       and classid not in ('pg_default_acl'::regclass, 'pg_user_mapping'::regclass)
       and (classid, objid) not in (select tableoid, oid from pg_class where relpersistence = 't'))
  select rolname as role, $1 as database, count(*)::int as number,
         array(select type || ' ' || identity
                 from (select classid, objid from owned where refobjid = r.oid and current_database() = $1
                        order by (classid, objid) not in (select tableoid, oid from pg_class where relkind <> 'S'), objid
                        limit 3) few,
                      pg_identify_object(classid, objid, 0)
                where identity is not null) as examples
    from owned join pg_roles r on r.oid = refobjid where rolname = any ($2) group by r.oid, rolname order by rolname`;

/** @returns those of `asked` in which the role owns something @throws Error when a query fails */
export async function readOwned(asked: readonly Standing[], { databases }: Existing, query: Query): Promise<Owned[]> {
  const found = new Map<string, Owned[]>(asked.map(({ database }) => [database, []]));
  await inEachDatabase([...found.keys()], async (name) => {
    const roles = asked.filter(({ database }) => database === name).map(({ role }) => role);
    const present = databases.get(name);
    const database = present?.allowsConnections === true && !present.isInvalid ? name : undefined;
    found.set(name, await query<Owned>(ownedSql, { database, values: [name, roles] }));
  });
  return [...found.values()].flat();
}
