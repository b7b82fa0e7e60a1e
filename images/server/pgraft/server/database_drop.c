/*
 * database_drop.c
 *	  See database_drop.h.
 */
#include "postgres.h"

#include "access/xlog_internal.h"
#include "access/xlogutils.h"
#include "catalog/pg_database.h"
#include "commands/dbcommands_xlog.h"
#include "storage/lmgr.h"
#include "storage/standby.h"

#include "server/database_drop.h"
#include "server/latch_wait.h"
#include "server/logical_slots.h"

#define POLL_MS 10

static void (*original_redo)(XLogReaderState *record);

/* Returns whether none is left. */
static bool
drop_slots(Oid database)
{
	List *slots = pgraft_logical_slots();
	bool dropped = true;

	foreach_ptr(PgraftLogicalSlot, slot, slots)
	{
		if (slot->database == database)
			dropped &= pgraft_logical_slot_drop(slot, "its database is dropped or moved");
	}
	list_free_deep(slots);
	return dropped;
}

/*
 * Begins like dbase_redo(), which takes the lock once more.  The synchronizing worker needs that lock to create or use a
 * copy, so none can appear before the record is replayed.
 */
static void
redo(XLogReaderState *record)
{
	Oid database;

	if (!InHotStandby || (XLogRecGetInfo(record) & ~XLR_INFO_MASK) != XLOG_DBASE_DROP)
	{
		original_redo(record);
		return;
	}
	database = ((const xl_dbase_drop_rec *) XLogRecGetData(record))->db_id;
	LockSharedObjectForSession(DatabaseRelationId, database, 0, AccessExclusiveLock);
	ResolveRecoveryConflictWithDatabase(database);
	while (!drop_slots(database))
		pgraft_latch_wait("PgraftSlotDrop", POLL_MS);
	original_redo(record);
	UnlockSharedObjectForSession(DatabaseRelationId, database, 0, AccessExclusiveLock);
}

void
pgraft_database_drop_install(void)
{
	original_redo = RmgrTable[RM_DBASE_ID].rm_redo;
	RmgrTable[RM_DBASE_ID].rm_redo = redo;
}
