/*
 * room_guard.c
 *	  See room_guard.h.
 *
 * This file has the hooks by which room_statements.c learns of each way in which a session can write.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/objectaccess.h"
#include "catalog/pg_class.h"
#include "catalog/pg_largeobject.h"
#include "executor/executor.h"
#include "parser/analyze.h"
#include "tcop/utility.h"
#include "utils/lsyscache.h"

#include "server/room_guard.h"
#include "server/room_statements.h"
#include "server/versions.h"

static ExecutorRun_hook_type run_before;
static ExecutorFinish_hook_type finish_before;
static ProcessUtility_hook_type utility_before;
static object_access_hook_type access_before;
static post_parse_analyze_hook_type analyze_before;

static ProcessUtility_hook_type preloaded_utility; /* the outermost hook when this process began */
static ProcessUtility_hook_type later_utility;	   /* that of a library which was loaded since */

#define GUARDED(statement, call) \
	do \
	{ \
		const MemoryContext caller = CurrentMemoryContext; \
\
		if (!pgraft_statement_begin(statement)) \
		{ \
			call; \
			break; \
		} \
		PG_TRY(); \
		{ \
			call; \
		} \
		PG_CATCH(); \
		{ \
			pgraft_statement_fail(statement, caller); \
		} \
		PG_END_TRY(); \
		pgraft_statement_end(statement); \
	} while (0)

/* PostgreSQL does not count the rows that a WITH clause deletes, so they may be many. */
static const uint64 *
rows_changed_by(const QueryDesc *query)
{
	static const uint64 many = PG_UINT32_MAX;

	if (query->plannedstmt->hasModifyingCTE)
		return &many;
	return query->operation == CMD_SELECT ? NULL : &query->estate->es_processed;
}

static void
executor_run(QueryDesc *query, ScanDirection direction, uint64 count RUN_ONCE_PARAMETER)
{
	PgraftStatement statement = {
		.kind = pgraft_kind_of_query(query), .planned = query->plannedstmt, .rows = rows_changed_by(query)};

	/* A commit stores the rest of each cursor WITH HOLD. */
	if (statement.kind == PGRAFT_READS && query->dest->mydest == DestTuplestore && !pgraft_statement_runs())
		statement.kind = PGRAFT_GOES_ON;
	GUARDED(&statement, (run_before ? run_before : standard_ExecutorRun)(query, direction, count RUN_ONCE_ARGUMENT));
}

/* AFTER triggers run here, and so do the cascades of foreign keys.  A read has nothing left to do. */
static void
executor_finish(QueryDesc *query)
{
	const volatile ExecutorFinish_hook_type finish = finish_before ? finish_before : standard_ExecutorFinish;
	PgraftStatement statement = {.rows = rows_changed_by(query)};

	if (statement.rows == NULL)
	{
		finish(query);
		return;
	}
	statement.kind = pgraft_kind_of_query(query);
	GUARDED(&statement, finish(query));
}

static void
guard_utility(ProcessUtility_hook_type run, PlannedStmt *planned, const char *query, bool read_only,
			  ProcessUtilityContext context, ParamListInfo params, QueryEnvironment *environment, DestReceiver *dest,
			  QueryCompletion *completion)
{
	PgraftStatement statement = {.kind = pgraft_kind_of_utility(planned->utilityStmt), .planned = planned};

	GUARDED(&statement, run(planned, query, read_only, context, params, environment, dest, completion));
}

static void
process_utility(PlannedStmt *planned, const char *query, bool read_only, ProcessUtilityContext context,
				ParamListInfo params, QueryEnvironment *environment, DestReceiver *dest, QueryCompletion *completion)
{
	guard_utility(utility_before ? utility_before : standard_ProcessUtility, planned, query, read_only, context, params,
				  environment, dest, completion);
}

static void
process_utility_first(PlannedStmt *planned, const char *query, bool read_only, ProcessUtilityContext context,
					  ParamListInfo params, QueryEnvironment *environment, DestReceiver *dest,
					  QueryCompletion *completion)
{
	guard_utility(later_utility, planned, query, read_only, context, params, environment, dest, completion);
}

/* Every process commits a transaction before it parses its first statement. */
static void
note_preloaded_utility(XactEvent event, void *arg)
{
	if (preloaded_utility == NULL)
		preloaded_utility = ProcessUtility_hook;
}

/* TimescaleDB loads its library in each session, and runs COPY without calling the hooks that were there before. */
static void
analyze(ParseState *state, Query *query, JumbleState *jumble)
{
	if (analyze_before)
		analyze_before(state, query, jumble);
	if (later_utility != NULL || preloaded_utility == NULL || ProcessUtility_hook == preloaded_utility)
		return;
	later_utility = ProcessUtility_hook;
	ProcessUtility_hook = process_utility_first;
}

static bool
is_lasting_table(Oid class, Oid object, int column)
{
	return class == RelationRelationId && column == 0 && get_rel_relkind(object) == RELKIND_RELATION &&
		   get_rel_persistence(object) != RELPERSISTENCE_TEMP;
}

static void
check_access(ObjectAccessType access, Oid class, Oid object, int column, void *argument)
{
	if (access_before)
		access_before(access, class, object, column, argument);
	if (access == OAT_FUNCTION_EXECUTE)
		pgraft_statement_calls(object);
	else if (access == OAT_DROP && (class == LargeObjectRelationId || is_lasting_table(class, object, column)))
		pgraft_statement_drops(class == RelationRelationId);
	else if (access == OAT_POST_CREATE && (class == RelationRelationId || class == LargeObjectRelationId))
		pgraft_statement_creates();
}

void
pgraft_room_guard_install(void)
{
	pgraft_statements_install();
	RegisterXactCallback(note_preloaded_utility, NULL);
	run_before = ExecutorRun_hook;
	ExecutorRun_hook = executor_run;
	finish_before = ExecutorFinish_hook;
	ExecutorFinish_hook = executor_finish;
	utility_before = ProcessUtility_hook;
	ProcessUtility_hook = process_utility;
	access_before = object_access_hook;
	object_access_hook = check_access;
	analyze_before = post_parse_analyze_hook;
	post_parse_analyze_hook = analyze;
}
