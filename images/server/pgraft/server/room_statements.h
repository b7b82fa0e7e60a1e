/*
 * room_statements.h
 *	  Follows the statements that a session runs, and ends or refuses those that do not fit (safety.md R52).
 */
#ifndef PGRAFT_ROOM_STATEMENTS_H
#define PGRAFT_ROOM_STATEMENTS_H

#include "nodes/plannodes.h"

#include "server/room_kinds.h"

/* The caller sets the first three fields, and keeps the struct until the statement has ended. */
typedef struct PgraftStatement
{
	PgraftStatementKind kind;
	const PlannedStmt *planned;	 /* NULL if it has been admitted already, and only its triggers are left */
	const volatile uint64 *rows; /* how many it has changed; NULL: none */

	struct PgraftStatement *parent;
	int trigger_depth;
	volatile uint64 nested_rows; /* changed by the finished statements of its triggers */
	bool has_row_limit;			 /* a large DELETE counts like a write */
	volatile bool drops_table;	 /* as drop_chunks() does, without a statement */
	volatile bool drops_large_object;
} PgraftStatement;

/* From _PG_init. */
extern void pgraft_statements_install(void);

/* May refuse the statement.  Returns false if it is only a part of the running one, and needs no call at its end. */
extern bool pgraft_statement_begin(PgraftStatement *statement);
extern void pgraft_statement_end(PgraftStatement *statement);

/* Call in PG_CATCH().  It throws the error again, or ours in the place of the cancel that we have requested. */
extern _Noreturn void pgraft_statement_fail(PgraftStatement *statement, MemoryContext context);

/* Does a statement run? */
extern bool pgraft_statement_runs(void);

/* May refuse a function that is about to be called, by a statement or by the protocol's function call. */
extern void pgraft_statement_calls(Oid function);

/* Notes that the running statement drops or creates a table, or drops a large object. */
extern void pgraft_statement_drops(bool is_table);
extern void pgraft_statement_creates(void);

#endif
