/*
 * room_kinds.c
 *	  See room_kinds.h.
 *
 * A kind of statement that is not named here counts as a write, so one that PostgreSQL adds later cannot fill a disk.
 */
#include "postgres.h"

#include "access/transam.h"
#include "commands/defrem.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"

#include "server/room_kinds.h"

/* The cluster's records, which the exporter reads too. */
#define OWN_TABLES "pgraft_"

static bool
changes_only_by_deletes(const PlannedStmt *statement)
{
	ListCell *cell;

	if (statement->commandType != CMD_SELECT && statement->commandType != CMD_DELETE)
		return false;
	foreach (cell, statement->permInfos)
	{
		const RTEPermissionInfo *table = lfirst_node(RTEPermissionInfo, cell);

		/* FOR UPDATE needs the same right as an UPDATE, but names no column. */
		if ((table->requiredPerms & ACL_INSERT) != 0 || table->updatedCols != NULL)
			return false;
	}
	return true;
}

PgraftStatementKind
pgraft_kind_of_query(const QueryDesc *query)
{
	if (query->plannedstmt->hasModifyingCTE)
		return changes_only_by_deletes(query->plannedstmt) ? PGRAFT_CLEANS : PGRAFT_WRITES;
	if (query->operation == CMD_DELETE)
		return PGRAFT_CLEANS;

	/* EXPLAIN ANALYZE can create a table too. */
	return query->operation == CMD_SELECT && query->dest->mydest != DestIntoRel ? PGRAFT_READS : PGRAFT_WRITES;
}

static bool
is_full_vacuum(const VacuumStmt *vacuum)
{
	bool is_full = false;

	foreach_node(DefElem, option, vacuum->options)
	{
		if (strcmp(option->defname, "full") == 0)
			is_full = defGetBoolean(option);
	}
	return is_full;
}

/* These changes drop an index, or come before the drop of a partition. */
static bool
only_takes_away(const AlterTableStmt *statement)
{
	foreach_node(AlterTableCmd, change, statement->cmds)
	{
		if (change->subtype != AT_DetachPartition && change->subtype != AT_DetachPartitionFinalize &&
			change->subtype != AT_DropInherit && change->subtype != AT_DropConstraint &&
			change->subtype != AT_DropColumn)
			return false;
	}
	return true;
}

/* A subscription whose publisher is gone can be dropped only after DISABLE and SET (slot_name = NONE). */
static bool
changes_options(const AlterSubscriptionStmt *statement)
{
	return statement->kind == ALTER_SUBSCRIPTION_ENABLED || statement->kind == ALTER_SUBSCRIPTION_OPTIONS;
}

PgraftStatementKind
pgraft_kind_of_utility(const Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_AlterSystemStmt:
		case T_CheckPointStmt:
		case T_DiscardStmt:
		case T_DropOwnedStmt:
		case T_DropRoleStmt:
		case T_DropStmt:
		case T_DropSubscriptionStmt:
		case T_DropTableSpaceStmt:
		case T_DropUserMappingStmt:
		case T_DropdbStmt:
		case T_TransactionStmt:
		case T_TruncateStmt:
			return PGRAFT_GOES_ON;
		case T_AlterSubscriptionStmt:
			return changes_options((const AlterSubscriptionStmt *) statement) ? PGRAFT_GOES_ON : PGRAFT_WRITES;
		case T_AlterTableStmt:
			return only_takes_away((const AlterTableStmt *) statement) ? PGRAFT_GOES_ON : PGRAFT_WRITES;
		case T_RefreshMatViewStmt:
			return ((const RefreshMatViewStmt *) statement)->skipData ? PGRAFT_GOES_ON : PGRAFT_WRITES;
		case T_VacuumStmt:
			return is_full_vacuum((const VacuumStmt *) statement) ? PGRAFT_WRITES : PGRAFT_CLEANS;
		case T_CopyStmt:
			return ((const CopyStmt *) statement)->is_from ? PGRAFT_WRITES : PGRAFT_READS;
		case T_CallStmt:
		case T_ClosePortalStmt:
		case T_ConstraintsSetStmt:
		case T_DeallocateStmt:
		case T_DeclareCursorStmt:
		case T_DoStmt:
		case T_ExecuteStmt:
		case T_ExplainStmt:
		case T_FetchStmt:
		case T_ListenStmt:
		case T_LoadStmt:
		case T_LockStmt:
		case T_PrepareStmt:
		case T_UnlistenStmt:
		case T_VariableSetStmt:
		case T_VariableShowStmt:
			return PGRAFT_READS;
		default:
			return PGRAFT_WRITES;
	}
}

bool
pgraft_reads_tables(const PlannedStmt *statement)
{
	if (statement->utilityStmt != NULL)
		return IsA(statement->utilityStmt, CopyStmt) && ((const CopyStmt *) statement->utilityStmt)->relation != NULL;
	foreach_node(RangeTblEntry, entry, statement->rtable)
	{
		const char *name;

		if (entry->rtekind != RTE_RELATION || entry->relid < FirstNormalObjectId)
			continue;
		name = get_rel_name(entry->relid);
		if (name != NULL && strncmp(name, OWN_TABLES, strlen(OWN_TABLES)) != 0)
			return true;
	}
	return false;
}

bool
pgraft_function_writes(Oid function)
{
	switch (function)
	{
		case F_LOWRITE:
		case F_LO_CREAT:
		case F_LO_CREATE:
		case F_LO_FROM_BYTEA:
		case F_LO_IMPORT_TEXT:
		case F_LO_IMPORT_TEXT_OID:
		case F_LO_PUT:
		case F_NEXTVAL:
		case F_PG_LOGICAL_EMIT_MESSAGE_BOOL_TEXT_BYTEA_BOOL:
		case F_PG_LOGICAL_EMIT_MESSAGE_BOOL_TEXT_TEXT_BOOL:
		case F_PG_NOTIFY:
		case F_SETVAL_REGCLASS_INT8:
		case F_SETVAL_REGCLASS_INT8_BOOL:
			return true;
		default:
			return false;
	}
}

bool
pgraft_function_logs(Oid function)
{
	switch (function)
	{
		case F_LOREAD:
		case F_LO_GET_OID:
		case F_LO_GET_OID_INT8_INT4:
		case F_LO_TRUNCATE:
		case F_LO_TRUNCATE64:
		case F_LO_UNLINK:
		case F_PG_CURRENT_XACT_ID:
		case F_TXID_CURRENT:
			return true;
		default:
			return false;
	}
}
