/*
 * sql_text.h
 *	  Arguments and text results of the SQL functions.  The Raft log is UTF-8; a database may have any encoding.
 */
#ifndef PGRAFT_SQL_TEXT_H
#define PGRAFT_SQL_TEXT_H

#include "postgres.h"

#include "fmgr.h"

#include "net/status.h"

/* Converts text for a result.  Drops a truncated last character; uses "?" where the encoding cannot represent it. */
extern Datum pgraft_text_datum(const char *utf8);

/* Fetch an argument; text is in the database's encoding.  ERROR, naming the argument, if it is NULL. */
extern char *pgraft_text_argument(FunctionCallInfo fcinfo, int number, const char *name);
extern int32 pgraft_int_argument(FunctionCallInfo fcinfo, int number, const char *name);

/* Shortens text for use in a message. */
extern const char *pgraft_excerpt(const char *text);

extern const char *pgraft_raft_role_name(PgraftRaftRole role);

#endif
