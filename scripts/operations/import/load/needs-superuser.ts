/** The definitions that an import can load only as the superuser, in a session that also runs the owners' code. Pure. */
import { isUsers, superusersObjectsSql } from '../../backups/database/contents.js';

/** Their catalogs and OIDs. A range type makes its own functions and casts, and file_fdw reads the server's files. */
export const superusersDefinitionsSql = `
  select * from (${superusersObjectsSql}) o (catalog, id)
   where not exists (select from pg_depend where (classid, objid) = (catalog, id) and deptype = 'i')
  union all
  select c.tableoid, c.oid
    from pg_foreign_table join pg_class c on c.oid = ftrelid join pg_foreign_server s on s.oid = ftserver
    join pg_foreign_data_wrapper w on w.oid = srvfdw
   where fdwname = 'file_fdw' and ${isUsers('c')}`;

/** Has the column `description`. */
export const needsSuperuserSql = `
  select pg_describe_object(catalog, id, 0) as description from (${superusersDefinitionsSql}) o`;
