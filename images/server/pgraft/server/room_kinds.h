/*
 * room_kinds.h
 *	  Tells what a statement or a function does to the room on the disks (safety.md R52).
 */
#ifndef PGRAFT_ROOM_KINDS_H
#define PGRAFT_ROOM_KINDS_H

#include "executor/execdesc.h"

typedef enum PgraftStatementKind
{
	PGRAFT_READS,  /* it writes only hints itself; the statements inside it are judged one by one */
	PGRAFT_WRITES, /* it fails below the floor */
	PGRAFT_CLEANS, /* DELETE and VACUUM give room back later, and write WAL now */
	PGRAFT_GOES_ON /* it gives room back at once, or it is a part of a commit or of a login */
} PgraftStatementKind;

extern PgraftStatementKind pgraft_kind_of_query(const QueryDesc *query);
extern PgraftStatementKind pgraft_kind_of_utility(const Node *statement);

/* Does it read a table of the users?  A reader logs a whole page for the first hint that it sets there. */
extern bool pgraft_reads_tables(const PlannedStmt *statement);

/* These built-in functions write without a statement that says so. */
extern bool pgraft_function_writes(Oid function);

/* These write WAL too, but go on for as long as reads do. */
extern bool pgraft_function_logs(Oid function);

#endif
