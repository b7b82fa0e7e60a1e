/** Describes an extension by everything that a user may have changed, and that DROP EXTENSION loses. */
import { dependentsSql } from '../access/outdated-extensions.js';
import { escapeIdentifier, escapeLiteral } from '../access/sql.js';

/** Roles are quoted for SQL. */
export interface Grant {
  readonly grantor: string;
  /** A role, or `public`. */
  readonly grantee: string;
  readonly privilege: string;
  readonly grantable: boolean;
}

/** The extension itself, a member, or a column or rule of one. It has no OID, so that it compares with its copy. */
export interface Part {
  /** As COMMENT ON calls it. */
  readonly kind: string;
  /** Qualified and quoted. */
  readonly name: string;
  /** Null for a part that has the owner of another. */
  readonly owner: string | null;
  /** For a function, the statement that gives it all its attributes. For the extension, the options of its creation. */
  readonly definition: string | null;
  /** Of a view: `name=value`. */
  readonly options: readonly string[] | null;
  readonly comment: string | null;
  readonly labels: readonly { readonly provider: string; readonly label: string }[];
  /** Null if it has the default privileges. */
  readonly grants: readonly Grant[] | null;
  /** Of a column: the quoted names of its view and of itself. */
  readonly column: { readonly view: string; readonly name: string } | null;
  /** What it depends on. */
  readonly needs: readonly string[];
}

/** The members of extension `name`, as rows of (classid, objid). */
function membersSql(name: string): string {
  return `select classid, objid from pg_depend join pg_extension e on (refclassid, refobjid) = (e.tableoid, e.oid)
           where deptype = 'e' and extname = ${escapeLiteral(name)}`;
}

/** An expression of type jsonb: Part[]. */
export function partsSql(name: string): string {
  return `(
    with members as (${membersSql(name)}),
    views as (select c.tableoid as classid, c.* from pg_class c where (c.tableoid, c.oid) in (table members)),
    parts (classid, objid, objsubid, owner, acl, definition, options, "column") as (
      select tableoid, oid, 0, extowner, null::aclitem[], format('schema %s version %L', extnamespace::regnamespace, extversion), null::text[], null::jsonb
        from pg_extension where extname = ${escapeLiteral(name)}
      union all
      select tableoid, oid, 0, proowner, proacl, pg_get_functiondef(oid), null, null from pg_proc where (tableoid, oid) in (table members)
      union all
      select classid, oid, 0, relowner, relacl, pg_get_viewdef(oid), reloptions, null from views
      union all
      select classid, oid, attnum, null, attacl, format_type(atttypid, atttypmod), null,
             jsonb_build_object('view', oid::regclass::text, 'name', quote_ident(attname))
        from views join pg_attribute on attrelid = oid and attnum > 0
      union all
      select t.tableoid, t.oid, 0, null, typacl, null, null, null from views join pg_type t on reltype in (t.oid, typelem)
      union all
      select r.tableoid, r.oid, 0, null, null, null, null, null from views join pg_rewrite r on ev_class = views.oid)
    select jsonb_agg(jsonb_build_object(
        'kind', replace(o.type, 'view column', 'column'), 'name', o.identity, 'owner', owner::regrole::text,
        'definition', definition, 'options', options, 'column', "column",
        'comment', (select description from pg_description c where (classoid, objoid, c.objsubid) = (p.classid, p.objid, p.objsubid)),
        'labels', array(select jsonb_build_object('provider', provider, 'label', label) from pg_seclabel l
          where (classoid, objoid, l.objsubid) = (p.classid, p.objid, p.objsubid)),
        'grants', case when acl is not null then array(select jsonb_build_object('grantor', grantor::regrole::text,
          'grantee', case grantee when 0 then 'public' else grantee::regrole::text end, 'privilege', privilege_type, 'grantable', is_grantable)
          from aclexplode(acl)) end,
        'needs', array(select deptype::text || pg_describe_object(refclassid, refobjid, refobjsubid) from pg_depend d
          where (d.classid, d.objid, d.objsubid) = (p.classid, p.objid, p.objsubid))) order by objsubid)
      from parts p, pg_identify_object(classid, objid, objsubid) o)`;
}

/** A statement that fails unless the extension consists of `parts`. */
export function expectPartsSql(name: string, parts: readonly Part[], problem: string): string {
  // containment ignores the order within arrays
  return `do ${escapeLiteral(`
    declare
      expected jsonb := ${escapeLiteral(JSON.stringify(parts))};
      actual jsonb := coalesce(${partsSql(name)}, '[]');
      differing text := (select concat_ws(' ', part ->> 'kind', part ->> 'name') from jsonb_array_elements(expected || actual) part
        where not (expected @> jsonb_build_array(part) and actual @> jsonb_build_array(part)) limit 1);
    begin
      if differing is not null then raise '% %', differing, ${escapeLiteral(problem)}; end if;
    end`)}`;
}

/** Statements that keep others from changing the members or depending on the extension, and fail if something does. */
export function claimSql(name: string, parts: readonly Part[]): string[] {
  const namesOf = (kind: string) => parts.filter((part) => part.kind === kind).map((part) => part.name);
  return [
    // DROP EXTENSION would wait for these locks only after the checks, and take along what is committed meanwhile. The
    // statements change nothing. No LOCK exists for an extension or a function, and that of a view spreads to its tables.
    ...namesOf('function').map((one) => `alter function ${one} no depends on extension ${escapeIdentifier(name)}`),
    ...namesOf('view').map((one) => `alter view ${one} reset (check_option)`),
    // GRANT and ALTER FUNCTION take no lock but that of the row
    `select from pg_proc where (tableoid, oid) in (${membersSql(name)}) for update`,
    `select from pg_class where (tableoid, oid) in (${membersSql(name)}) for update`,
    `select from pg_attribute where ('pg_class'::regclass::oid, attrelid) in (${membersSql(name)}) for update`,
    // even without CASCADE, DROP EXTENSION takes along what was added to it, or DEPENDS ON it
    `do ${escapeLiteral(`
      declare dependents text[] := (select ${dependentsSql} from pg_extension e where extname = ${escapeLiteral(name)});
      begin
        if dependents <> '{}' then raise '% depends on the extension', dependents[1]; end if;
      end`)}`,
  ];
}
