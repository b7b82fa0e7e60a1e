/**
 * A function through which rows are read without the superuser's rights. Planning a query calls the immutable functions
 * in the table's index expressions, and those are the table owner's code.
 *
 * It runs as a role that can only read, which SECURITY DEFINER keeps the code from leaving. The query's subtransaction
 * is always rolled back, and with it any setting that the code has changed.
 */
import type { Installation, Query } from './installation.js';

const name = 'pg_catalog.pgraft_verify_read';
const signature = `${name}(text, text, oid, tid[], tid[])`;

/** The query selects one text array, and may use the last three arguments as $1 to $3. */
export const readSql = `select ${name}($1::text, $2::text, $3::oid, $4::tid[], $5::tid[]) as result`;

const definition = `
  create function ${name}(query text, name text, relation oid, firsts tid[], nexts tid[]) returns text[]
    language plpgsql security definer as $$
  declare
    result text[];
    is_same boolean;
  begin
    begin
      set local transaction_read_only = on;
      execute query into result using relation, firsts, nexts;
      is_same := name::regclass = relation;
      raise sqlstate 'PV000';
    exception when sqlstate 'PV000' then
      if is_same is not true then raise 'another relation has the name % now', name; end if;
    end;
    return result;
  end $$`;

/** A role of its own for each database, so that the leftovers in one do not block the next. */
export function readerRole(database: number): string {
  return `pgraft_verify_${database}`;
}

/** Needs amcheck: as a member of an extension the function stays out of a pg_dump that runs meanwhile. */
export function reader(database: number): Installation<true> {
  const role = readerRole(database);
  const remove = async (query: Query) => {
    const [row] = await query('select to_regprocedure($1) is not null as present', [signature]);
    const drop = `alter extension amcheck drop function ${signature}; drop function ${signature};`;
    await query(`${row?.['present'] === true ? drop : ''} drop role if exists ${role}`);
  };
  const install = async (query: Query) => {
    await remove(query);
    await query(`
      create role ${role} nologin bypassrls in role pg_read_all_data;
      ${definition};
      revoke all on function ${signature} from public;
      alter function ${signature} owner to ${role};
      alter extension amcheck add function ${signature}`);
    return true as const;
  };
  return { install, remove };
}
