/*
 * slot_record.c
 *	  See slot_record.h.
 *
 * The tables are in pg_catalog, where no user can create one of that name first, and where pg_dump leaves them out.
 * They are no part of the extension's script, because clusters that exist already never run that again.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_type.h"
#include "commands/dbcommands.h"
#include "executor/spi.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "core/consumers.h"
#include "server/logical_slots.h"
#include "server/slot_record.h"
#include "server/way_in.h"

static const char *const tables[][2] = {
	{"pgraft_known_slots", "failover boolean NOT NULL"},
	{"pgraft_lost_slots", "reason text NOT NULL, lost_at timestamptz NOT NULL DEFAULT now()"},
};

/* The slots of the last update, as text; NULL before the first. */
static char *recorded;

void
pgraft_slot_record_connect(void)
{
	pgraft_worker_connect();
	SetConfigOption("search_path", "pg_catalog", PGC_SUSET, PGC_S_SESSION);
	SetConfigOption("allow_system_table_mods", "on", PGC_SUSET, PGC_S_SESSION);
}

static void
execute(const char *statement)
{
	int result = SPI_execute(statement, false, 0);

	if (result < 0)
		elog(ERROR, "SPI_execute returned %s", SPI_result_code_string(result));
}

static void
create_tables(void)
{
	for (size_t i = 0; i < lengthof(tables); i++)
		if (!OidIsValid(get_relname_relid(tables[i][0], PG_CATALOG_NAMESPACE)))
			execute(psprintf("CREATE TABLE %s (slot_name text PRIMARY KEY, database text NOT NULL, %s) USING heap; "
							 "GRANT SELECT ON %s TO PUBLIC",
							 tables[i][0], tables[i][1], tables[i][0]));
}

static PgraftSlotPresence
presence_of(const char *name, const List *slots)
{
	foreach_ptr(PgraftLogicalSlot, slot, slots)
	{
		if (slot->persistent && strcmp(NameStr(slot->name), name) == 0)
			return slot->invalidated ? PGRAFT_SLOT_INVALIDATED : PGRAFT_SLOT_VALID;
	}
	return PGRAFT_SLOT_ABSENT;
}

/* An earlier loss that nobody has acknowledged stays, because the consumer's gap begins there. */
static void
record_loss(const char *name, const char *reason)
{
	execute(psprintf("INSERT INTO pgraft_lost_slots (slot_name, database, reason) "
					 "SELECT slot_name, database, '%s' FROM pgraft_known_slots WHERE slot_name = %s "
					 "ON CONFLICT DO NOTHING",
					 reason, quote_literal_cstr(name)));
	ereport(WARNING, errmsg("pgraft: logical slot \"%s\" is lost (%s)", name, reason),
			errhint("Its consumer has missed changes, and needs a new copy of its tables. "
					"Then delete the slot's row from pgraft_lost_slots."));
}

static void
remove_gone(const List *slots, bool admitted)
{
	SPITupleTable *known;

	execute("SELECT slot_name, failover FROM pgraft_known_slots");
	known = SPI_tuptable;
	for (uint64 i = 0; i < known->numvals; i++)
	{
		const char *name = SPI_getvalue(known->vals[i], known->tupdesc, 1);
		const bool failover = SPI_getvalue(known->vals[i], known->tupdesc, 2)[0] == 't';
		const PgraftSlotFate fate = pgraft_slot_fate(presence_of(name, slots), failover, admitted);

		if (pgraft_loss_reason(fate) != NULL)
			record_loss(name, pgraft_loss_reason(fate));
		if (fate != PGRAFT_FATE_KEPT)
			execute(psprintf("DELETE FROM pgraft_known_slots WHERE slot_name = %s", quote_literal_cstr(name)));
	}
}

/* Writes nothing for a slot that is recorded already, so that a promotion needs no commit. */
static void
add_valid(const List *slots)
{
	foreach_ptr(PgraftLogicalSlot, slot, slots)
	{
		const char *database = get_database_name(slot->database);

		if (slot->persistent && !slot->invalidated && database != NULL)
			execute(psprintf("INSERT INTO pgraft_known_slots SELECT %s::text, %s::text, %s "
							 "EXCEPT SELECT * FROM pgraft_known_slots ON CONFLICT (slot_name) "
							 "DO UPDATE SET database = excluded.database, failover = excluded.failover",
							 quote_literal_cstr(NameStr(slot->name)), quote_literal_cstr(database),
							 slot->failover ? "true" : "false"));
	}
}

static char *
describe(const List *slots)
{
	StringInfoData text;

	initStringInfo(&text);
	foreach_ptr(PgraftLogicalSlot, slot, slots)
	{
		if (slot->persistent)
			appendStringInfo(&text, "%s %u %d %d,", NameStr(slot->name), slot->database, slot->failover,
							 slot->invalidated);
	}
	return text.data;
}

bool
pgraft_slot_record_update(const List *slots, bool admitted)
{
	MemoryContext caller = CurrentMemoryContext;
	const char *description = describe(slots);

	if (recorded != NULL && strcmp(recorded, description) == 0)
		return false;
	SetCurrentStatementStartTimestamp();
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	SPI_connect();
	create_tables();
	remove_gone(slots, admitted);
	add_valid(slots);
	SPI_finish();
	PopActiveSnapshot();
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
	if (recorded != NULL)
		pfree(recorded);
	recorded = MemoryContextStrdup(TopMemoryContext, description);
	return true;
}
