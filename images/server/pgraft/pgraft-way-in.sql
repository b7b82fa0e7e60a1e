-- Creates or repairs what the servers need to log in to each other: the extension in database postgres, and the role
-- pgraft_replication with its own grants, independent of PUBLIC. Writes only what is missing. Run when a cluster is
-- created, periodically by the primary (server/way_in.c), and by
-- scripts/migrations/replication-role.ts.
-- pg_rewind needs the file functions. They expose nothing new, since a base backup reads all files anyway.
-- Keep comments on lines of their own: images/server/node/data/initialize.sh drops those and joins the rest into one statement.
DO $way_in$
DECLARE
  lacking text;
BEGIN
  IF NOT EXISTS (SELECT FROM pg_extension WHERE extname = 'pgraft') THEN
    CREATE EXTENSION pgraft SCHEMA pg_catalog;
  END IF;
  IF NOT EXISTS (SELECT FROM pg_roles WHERE rolname = 'pgraft_replication') THEN
    CREATE ROLE pgraft_replication;
  END IF;
  FOR lacking IN
    WITH us AS (SELECT * FROM pg_roles WHERE rolname = 'pgraft_replication'),
    functions(function) AS (SELECT unnest(ARRAY['pgraft_get_cluster_status()', 'pgraft_get_nodes()',
      'pg_ls_dir(text, boolean, boolean)', 'pg_stat_file(text, boolean)', 'pg_read_binary_file(text)',
      'pg_read_binary_file(text, bigint, bigint, boolean)']::regprocedure[])),
    rights(privilege, object, acl) AS (
      SELECT 'CONNECT', format('DATABASE %I', datname), datacl FROM pg_database WHERE datname = current_database()
      UNION ALL
      SELECT 'USAGE', format('SCHEMA %I', nspname), nspacl
        FROM pg_extension JOIN pg_namespace n ON n.oid = extnamespace WHERE extname = 'pgraft'
      UNION ALL
      SELECT 'EXECUTE', format('FUNCTION %s', function), proacl FROM functions JOIN pg_proc p ON p.oid = function),
    -- a broken library or a login trigger would lock the role out; SET takes no empty list, and pgraft is loaded anyway
    settings(name, value) AS (VALUES ('session_preload_libraries', 'pgraft'), ('event_triggers', 'off'))
    SELECT 'ALTER ROLE pgraft_replication LOGIN REPLICATION CONNECTION LIMIT -1 VALID UNTIL ''infinity''' FROM us
      WHERE NOT (rolcanlogin AND rolreplication AND rolconnlimit = -1 AND coalesce(rolvaliduntil, 'infinity') = 'infinity')
    UNION ALL
    SELECT format('GRANT %I TO pgraft_replication', name)
      FROM us, unnest(ARRAY['pg_checkpoint', 'pg_use_reserved_connections']) name WHERE NOT pg_has_role(us.oid, name, 'USAGE')
    UNION ALL
    SELECT format('GRANT %s ON %s TO pgraft_replication', privilege, object) FROM us, rights
      WHERE NOT EXISTS (SELECT FROM aclexplode(acl) WHERE grantee = us.oid AND privilege_type = privilege)
    UNION ALL
    SELECT format('ALTER ROLE pgraft_replication IN DATABASE %I SET %s = %L', current_database(), name, value) FROM us, settings
      WHERE NOT EXISTS (SELECT FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase
        WHERE datname = current_database() AND setrole = us.oid AND name || '=' || value = ANY (setconfig))
  LOOP
    -- the periodic check is not audited, but a repair is
    RESET pgaudit.log;
    EXECUTE lacking;
  END LOOP;
  -- pg_dump omits the slot tables (server/slot_record.c), yet dumps their grants, on which pg_upgrade and every restore
  -- would fail. It omits the grants that are recorded as initial, as initdb does for the other tables of pg_catalog.
  DELETE FROM pg_init_privs i USING pg_class c
    WHERE relnamespace = 'pg_catalog'::regnamespace AND relname IN ('pgraft_known_slots', 'pgraft_lost_slots')
      AND classoid = c.tableoid AND objoid = c.oid AND initprivs::text IS DISTINCT FROM
        (CASE objsubid WHEN 0 THEN relacl ELSE (SELECT attacl FROM pg_attribute WHERE attrelid = c.oid AND attnum = objsubid) END)::text;
  INSERT INTO pg_init_privs
    SELECT c.oid, c.tableoid, part, 'i', acl FROM pg_class c,
      LATERAL (SELECT 0, relacl UNION ALL SELECT attnum, attacl FROM pg_attribute WHERE attrelid = c.oid) parts(part, acl)
    WHERE relnamespace = 'pg_catalog'::regnamespace AND relname IN ('pgraft_known_slots', 'pgraft_lost_slots') AND acl IS NOT NULL
      AND NOT EXISTS (SELECT FROM pg_init_privs WHERE objoid = c.oid AND classoid = c.tableoid AND objsubid = part);
END $way_in$;
