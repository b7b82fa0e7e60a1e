/*
 * pool_kept.c
 *	  Finds the state that cannot move to another session, and limits how many sessions have it.  See pool.h.
 *
 * A statement that may create such state first takes a place, so that it fails before it has done anything if none is
 * free.  Between transactions the session looks at what it really has, and frees the place if that is nothing.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "access/xlog.h"
#include "catalog/namespace.h"
#include "catalog/objectaccess.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_namespace.h"
#include "commands/prepare.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "replication/origin.h"
#include "storage/ipc.h"
#include "storage/proc.h"
#include "tcop/utility.h"
#include "utils/fmgroids.h"
#include "utils/fmgrprotos.h"
#include "utils/memutils.h"
#include "utils/portal.h"
#include "utils/rel.h"

#include "server/pool.h"
#include "server/shared.h"

/* Kept sessions may take this share of max_connections, so that they leave room for all other clients. */
#define SHARE_DIVISOR 4
/* images/pooler/pgbouncer/exchange.h has the same value. */
#define POOLS_STATEMENTS "PGBOUNCER_"

/* Of statements or cursors that the session has created, and may still have. */
typedef struct Names
{
	List *list;
	bool has_grown;
} Names;

static ProcessUtility_hook_type previous_utility_hook;
static object_access_hook_type previous_access_hook;

static bool has_place;
static Names statements;
static Names cursors;
static bool has_loaded_library;
static bool listens;
static bool has_temporary_objects;
static bool must_look;		  /* one of the last two may have changed */
static bool drops_own_tables; /* the running statement's temporary tables end with the transaction */

static void
take_place(int level, const char *what)
{
	uint32 limit = Max(MaxConnections / SHARE_DIVISOR, 1);
	uint32 taken = pg_atomic_read_u32(&pgraft_shared->kept_sessions);

	while (!has_place && taken < limit)
		has_place = pg_atomic_compare_exchange_u32(&pgraft_shared->kept_sessions, &taken, taken + 1);
	if (!has_place)
		ereport(level, errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
				errmsg("the pool cannot keep another server connection for %s; connect to the session address instead",
					   what),
				errdetail("Such state needs a server connection of its own. The pools already keep %u on this server, "
						  "which is a quarter of max_connections.",
						  limit),
				errhint("The command \"url --session\" prints the session address."));
}

static void
free_place(int code, Datum unused)
{
	if (has_place)
		pg_atomic_fetch_sub_u32(&pgraft_shared->kept_sessions, 1);
	has_place = false;
}

void
pgraft_pool_keep(const char *what)
{
	take_place(ERROR, what);
}

static void
keep_for_name(Names *names, const char *name, const char *what)
{
	MemoryContext before;

	pgraft_pool_keep(what);
	foreach_ptr(char, known, names->list)
	{
		if (strcmp(known, name) == 0)
			return;
	}
	before = MemoryContextSwitchTo(TopMemoryContext);
	names->list = lappend(names->list, pstrdup(name));
	names->has_grown = true;
	MemoryContextSwitchTo(before);
}

static bool
has_any(Names *names, bool (*exists)(const char *name))
{
	foreach_ptr(char, name, names->list)
	{
		if (!exists(name))
		{
			names->list = foreach_delete_current(names->list, name);
			pfree(name);
		}
		else if (!names->has_grown)
			break;
	}
	names->has_grown = false;
	return names->list != NIL;
}

static bool
statement_exists(const char *name)
{
	return FetchPreparedStatement(name, false) != NULL;
}

static bool
cursor_exists(const char *name)
{
	return GetPortalByName(name) != NULL;
}

/* The pool notices a DEALLOCATE ALL of its client by the command's tag, but not one that a function runs. */
static bool
drops_pools_statements(const DeallocateStmt *statement, ProcessUtilityContext context)
{
	if (statement->isall)
		return context != PROCESS_UTILITY_TOPLEVEL;
	return strncmp(statement->name, POOLS_STATEMENTS, strlen(POOLS_STATEMENTS)) == 0;
}

static void
note_statement(Node *statement, ProcessUtilityContext context)
{
	if (IsA(statement, PrepareStmt))
		keep_for_name(&statements, castNode(PrepareStmt, statement)->name, "PREPARE");
	else if (IsA(statement, DeclareCursorStmt) && (castNode(DeclareCursorStmt, statement)->options & CURSOR_OPT_HOLD))
		keep_for_name(&cursors, castNode(DeclareCursorStmt, statement)->portalname, "a cursor WITH HOLD");
	else if (IsA(statement, ListenStmt))
	{
		pgraft_pool_keep("LISTEN");
		must_look = true;
	}
	else if (IsA(statement, UnlistenStmt) || IsA(statement, DiscardStmt))
		must_look |= listens;
	else if (IsA(statement, LoadStmt))
		pgraft_pool_keep("LOAD");
	else if (IsA(statement, DeallocateStmt) && drops_pools_statements(castNode(DeallocateStmt, statement), context))
		pgraft_pool_note_own_statements();
}

/* REFRESH MATERIALIZED VIEW CONCURRENTLY works with a temporary table. */
static bool
leaves_no_table(Node *statement)
{
	if (IsA(statement, CreateStmt))
		return castNode(CreateStmt, statement)->oncommit == ONCOMMIT_DROP;
	if (IsA(statement, CreateTableAsStmt))
		return castNode(CreateTableAsStmt, statement)->into->onCommit == ONCOMMIT_DROP;
	return IsA(statement, RefreshMatViewStmt);
}

static void
process_utility(PlannedStmt *statement, const char *query, bool read_only, ProcessUtilityContext context,
				ParamListInfo params, QueryEnvironment *environment, DestReceiver *dest, QueryCompletion *completion)
{
	bool outer_drops = drops_own_tables;
	/* A COMMIT in a procedure can free the statement. */
	bool loads = IsA(statement->utilityStmt, LoadStmt);

	note_statement(statement->utilityStmt, context);
	drops_own_tables |= leaves_no_table(statement->utilityStmt);
	PG_TRY();
	{
		(previous_utility_hook ? previous_utility_hook : standard_ProcessUtility)(
			statement, query, read_only, context, params, environment, dest, completion);
	}
	PG_FINALLY();
	{
		drops_own_tables = outer_drops;
	}
	PG_END_TRY();
	has_loaded_library |= loads;
}

static bool
takes_session_lock(Oid function)
{
	switch (function)
	{
		case F_PG_ADVISORY_LOCK_INT8:
		case F_PG_ADVISORY_LOCK_INT4_INT4:
		case F_PG_ADVISORY_LOCK_SHARED_INT8:
		case F_PG_ADVISORY_LOCK_SHARED_INT4_INT4:
		case F_PG_TRY_ADVISORY_LOCK_INT8:
		case F_PG_TRY_ADVISORY_LOCK_INT4_INT4:
		case F_PG_TRY_ADVISORY_LOCK_SHARED_INT8:
		case F_PG_TRY_ADVISORY_LOCK_SHARED_INT4_INT4:
			return true;
		default:
			return false;
	}
}

static Oid
temporary_schema(void)
{
	Oid schema, toast_schema;

	GetTempNamespaceState(&schema, &toast_schema);
	return schema;
}

/* An index or a TOAST table ends with its table. */
static void
note_new_relation(Oid id)
{
	Relation relation = RelationIdGetRelation(id);
	bool is_temporary;

	if (relation == NULL)
		return;
	is_temporary = relation->rd_rel->relnamespace == temporary_schema() && relation->rd_rel->relkind != RELKIND_INDEX &&
				   relation->rd_rel->relkind != RELKIND_PARTITIONED_INDEX;
	RelationClose(relation);
	if (is_temporary)
		pgraft_pool_note_temporary_table();
	if (is_temporary && !drops_own_tables)
		pgraft_pool_keep("a temporary table");
}

static void
check_access(ObjectAccessType access, Oid class, Oid object, int part, void *argument)
{
	if (previous_access_hook)
		previous_access_hook(access, class, object, part, argument);
	if (access == OAT_FUNCTION_EXECUTE && takes_session_lock(object))
		pgraft_pool_keep("a session's advisory lock");
	if ((access != OAT_POST_CREATE && access != OAT_DROP) || !OidIsValid(temporary_schema()))
		return;
	must_look = true;
	if (access == OAT_POST_CREATE && class == RelationRelationId && part == 0 &&
		!((ObjectAccessPostCreate *) argument)->is_internal)
		note_new_relation(object);
}

/* Tables, functions and types all depend on their schema. */
static bool
find_temporary_object(void)
{
	ScanKeyData keys[2];
	Relation depend;
	SysScanDesc scan;
	bool is_found;

	if (!OidIsValid(temporary_schema()))
		return false;
	ScanKeyInit(&keys[0], Anum_pg_depend_refclassid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(NamespaceRelationId));
	ScanKeyInit(&keys[1], Anum_pg_depend_refobjid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(temporary_schema()));
	depend = table_open(DependRelationId, AccessShareLock);
	scan = systable_beginscan(depend, DependReferenceIndexId, true, NULL, lengthof(keys), keys);
	is_found = HeapTupleIsValid(systable_getnext(scan));
	systable_endscan(scan);
	table_close(depend, AccessShareLock);
	return is_found;
}

/* The function is called directly, because the client's role may lack the right to execute it. */
static bool
find_channel(void)
{
	ReturnSetInfo result = {.type = T_ReturnSetInfo, .econtext = CreateStandaloneExprContext()};
	FmgrInfo function;
	LOCAL_FCINFO(call, 0);

	fmgr_info(F_PG_LISTENING_CHANNELS, &function);
	InitFunctionCallInfoData(*call, &function, 0, InvalidOid, NULL, (Node *) &result);
	(void) FunctionCallInvoke(call);
	FreeExprContext(result.econtext, true);
	return result.isDone != ExprEndResult;
}

/* Between transactions only a session's locks are left, and no other process changes these lists. */
static bool
has_locks(void)
{
	for (int i = 0; i < NUM_LOCK_PARTITIONS; i++)
		if (!dlist_is_empty(&MyProc->myProcLocks[i]))
			return true;
	return false;
}

bool
pgraft_pool_is_kept(bool for_settings)
{
	bool has_statements = has_any(&statements, statement_exists);
	bool has_cursors = has_any(&cursors, cursor_exists);

	if (must_look)
	{
		pgraft_pool_start_transaction();
		listens = find_channel();
		has_temporary_objects = find_temporary_object();
		pgraft_pool_commit();
		must_look = false;
	}
	/* Some state, such as a temporary function, is noticed only here.  It is too late to fail its statement. */
	if (for_settings || has_statements || has_cursors || has_loaded_library || listens || has_temporary_objects ||
		has_locks() || replorigin_session_origin != InvalidRepOriginId || get_backup_status() != SESSION_BACKUP_NONE)
		take_place(FATAL, "the state of this session");
	else
		free_place(0, 0);
	return has_place;
}

void
pgraft_pool_kept_begin(void)
{
	/* A login trigger may have made a temporary table. */
	must_look = OidIsValid(temporary_schema());
	before_shmem_exit(free_place, 0);
	previous_utility_hook = ProcessUtility_hook;
	ProcessUtility_hook = process_utility;
	previous_access_hook = object_access_hook;
	object_access_hook = check_access;
}
