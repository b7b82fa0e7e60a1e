/*
 * migration_mark.h
 *	  Shows in pg_locks which sessions are changing the schema, so that the commands can wait for them before they move
 *	  the primary (scripts/operations/clients/migrations.ts).  The server itself never waits for them.
 *
 * PostgreSQL's own locks cannot tell that.  GRANT and CREATE SCHEMA keep none, and ALTER TABLE keeps the same one as
 * TRUNCATE, REFRESH MATERIALIZED VIEW and a temporary table do.
 */
#ifndef PGRAFT_MIGRATION_MARK_H
#define PGRAFT_MIGRATION_MARK_H

/* From _PG_init(). */
extern void pgraft_migration_mark_install(void);

#endif
