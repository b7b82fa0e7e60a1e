/*
 * database_drop.h
 *	  Lets a standby replay the drop of a database that has copies of logical slots (safety.md R35).
 *
 * PostgreSQL's replay fails at a slot that is in use, and that stops the server.  A temporary copy is always in use.
 * ALTER DATABASE SET TABLESPACE writes the same record.  Nothing is done on the primary: it cannot wait for a standby
 * that is down, and its statement may still fail.
 */
#ifndef PGRAFT_DATABASE_DROP_H
#define PGRAFT_DATABASE_DROP_H

/* From _PG_init, with pgraft.logical_replication. */
extern void pgraft_database_drop_install(void);

#endif
