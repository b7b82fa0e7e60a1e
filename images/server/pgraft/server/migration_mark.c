/*
 * migration_mark.c
 *	  See migration_mark.h.
 *
 * The mark is a shared lock on an object that does not exist, so it blocks nobody.  As a lock it ends with its
 * transaction, and with the rollback to a savepoint that undoes the change.  PREPARE TRANSACTION takes it away from the
 * session, which is right because a prepared transaction survives the move.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_database.h"
#include "parser/analyze.h"
#include "storage/lock.h"
#include "tcop/utility.h"
#include "utils/guc.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"

#include "server/migration_mark.h"

static ProcessUtility_hook_type utility_before;
static post_parse_analyze_hook_type analyze_before;
static bool marks_migrations = true;

/* The schema is called pg_temp or pg_temp_3, and no other may have a name that begins with pg_. */
static bool
is_named_temporary(const RangeVar *name)
{
	return name->relpersistence == RELPERSISTENCE_TEMP ||
		   (name->schemaname != NULL && strncmp(name->schemaname, "pg_temp", strlen("pg_temp")) == 0);
}

/* A missing relation does not count, because DROP TABLE IF EXISTS often precedes CREATE TEMPORARY TABLE. */
static bool
is_lasting(const RangeVar *name)
{
	Oid relation;

	if (name->schemaname != NULL)
		return !is_named_temporary(name);
	AcceptInvalidationMessages();
	relation = RelnameGetRelid(name->relname);
	return OidIsValid(relation) && !isAnyTempNamespace(get_rel_namespace(relation));
}

/* The statement has no relation if it is about another kind of object. */
static bool
is_lasting_or_other(const RangeVar *name)
{
	return name == NULL || is_lasting(name);
}

static bool
names_lasting_object(ObjectType type, Node *name)
{
	switch (type)
	{
		case OBJECT_TABLE:
		case OBJECT_INDEX:
		case OBJECT_SEQUENCE:
		case OBJECT_VIEW:
			return is_lasting(IsA(name, RangeVar) ? (RangeVar *) name : makeRangeVarFromNameList((List *) name));
		case OBJECT_COLUMN:
		case OBJECT_TRIGGER:
		{
			List *relation = list_copy_head((List *) name, list_length((List *) name) - 1);

			return relation == NIL || is_lasting(makeRangeVarFromNameList(relation));
		}
		default:
			return true;
	}
}

static bool
names_any_lasting_object(ObjectType type, List *names)
{
	ListCell *cell;

	foreach (cell, names)
		if (names_lasting_object(type, lfirst(cell)))
			return true;
	return false;
}

/* What log_statement calls DDL, with REINDEX, but without temporary relations and without upkeep. */
static bool
changes_schema(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_RefreshMatViewStmt:
		case T_ClusterStmt:
		case T_AlterSystemStmt:
			return false;
		case T_CreateStmt:
			return !is_named_temporary(((CreateStmt *) statement)->relation);
		case T_CreateTableAsStmt:
			return !is_named_temporary(((CreateTableAsStmt *) statement)->into->rel);
		case T_CreateSeqStmt:
			return !is_named_temporary(((CreateSeqStmt *) statement)->sequence);
		case T_ViewStmt:
			return !is_named_temporary(((ViewStmt *) statement)->view);
		case T_IndexStmt:
			return is_lasting(((IndexStmt *) statement)->relation);
		case T_AlterTableStmt:
			return is_lasting(((AlterTableStmt *) statement)->relation);
		case T_AlterSeqStmt:
			return is_lasting(((AlterSeqStmt *) statement)->sequence);
		case T_CreateTrigStmt:
			return is_lasting(((CreateTrigStmt *) statement)->relation);
		case T_ReindexStmt:
			return is_lasting_or_other(((ReindexStmt *) statement)->relation);
		case T_RenameStmt:
			return is_lasting_or_other(((RenameStmt *) statement)->relation);
		case T_DropStmt:
			return names_any_lasting_object(((DropStmt *) statement)->removeType, ((DropStmt *) statement)->objects);
		case T_CommentStmt:
			return names_lasting_object(((CommentStmt *) statement)->objtype, ((CommentStmt *) statement)->object);
		case T_GrantStmt:
			return ((GrantStmt *) statement)->targtype != ACL_TARGET_OBJECT ||
				   names_any_lasting_object(((GrantStmt *) statement)->objtype, ((GrantStmt *) statement)->objects);
		default:
			return GetCommandLogLevel(statement) == LOGSTMT_DDL;
	}
}

static LOCKTAG
mark_tag(void)
{
	LOCKTAG tag;

	/* No database has this OID.  Part 1 is the mark of file_creators.c. */
	SET_LOCKTAG_OBJECT(tag, InvalidOid, DatabaseRelationId, InvalidOid, 2);
	return tag;
}

static void
mark(bool for_session)
{
	const LOCKTAG tag = mark_tag();

	(void) LockAcquire(&tag, AccessShareLock, for_session, false);
}

static void
process_utility(PlannedStmt *statement, const char *query, bool read_only, ProcessUtilityContext context,
				ParamListInfo params, QueryEnvironment *environment, DestReceiver *dest, QueryCompletion *completion)
{
	const bool counts = context != PROCESS_UTILITY_SUBCOMMAND && changes_schema(statement->utilityStmt);

	/*
	 * Such a statement may commit by itself, as CREATE INDEX CONCURRENTLY does.  If it fails, the whole transaction
	 * aborts, and that releases the session's lock too.
	 */
	const bool may_commit = counts && !IsInTransactionBlock(context == PROCESS_UTILITY_TOPLEVEL);

	if (counts)
		mark(may_commit);
	if (utility_before)
		utility_before(statement, query, read_only, context, params, environment, dest, completion);
	else
		standard_ProcessUtility(statement, query, read_only, context, params, environment, dest, completion);
	if (may_commit)
	{
		const LOCKTAG tag = mark_tag();

		mark(false);
		(void) LockRelease(&tag, AccessShareLock, true);
	}
}

/*
 * TimescaleDB builds the index of a hypertable without calling the utility hooks of others.  This hook alone would not
 * do either, because a statement of a function is parsed only at its first use.
 */
static void
after_analysis(ParseState *state, Query *query, JumbleState *jumble)
{
	if (analyze_before)
		analyze_before(state, query, jumble);
	if (query->utilityStmt != NULL && changes_schema(query->utilityStmt))
		mark(false);
}

void
pgraft_migration_mark_install(void)
{
	DefineCustomBoolVariable("pgraft.marks_migrations", "Sessions that change the schema have a mark in pg_locks.",
							 NULL, &marks_migrations, true, PGC_INTERNAL, GUC_NO_SHOW_ALL | GUC_DISALLOW_IN_FILE, NULL,
							 NULL, NULL);
	utility_before = ProcessUtility_hook;
	ProcessUtility_hook = process_utility;
	analyze_before = post_parse_analyze_hook;
	post_parse_analyze_hook = after_analysis;
}
