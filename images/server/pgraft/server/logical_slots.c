/*
 * logical_slots.c
 *	  See logical_slots.h.
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"
#include "replication/slot.h"
#include "storage/spin.h"

#include "server/logical_slots.h"
#include "server/wal_end.h"

List *
pgraft_logical_slots(void)
{
	List *slots = NIL;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (int i = 0; i < max_replication_slots; i++)
	{
		ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];
		PgraftLogicalSlot *copy;

		if (!slot->in_use || !SlotIsLogical(slot))
			continue;
		copy = palloc_object(PgraftLogicalSlot);
		SpinLockAcquire(&slot->mutex);
		*copy = (PgraftLogicalSlot){
			.name = slot->data.name,
			.database = slot->data.database,
			.restart_lsn = slot->data.restart_lsn,
			.failover = slot->data.failover,
			.synced = slot->data.synced,
			.persistent = slot->data.persistency == RS_PERSISTENT,
			.temporary = slot->data.persistency == RS_TEMPORARY,
			.invalidated = slot->data.invalidated != RS_INVAL_NONE,
			.active = slot->active_pid != 0,
		};
		SpinLockRelease(&slot->mutex);
		slots = lappend(slots, copy);
	}
	LWLockRelease(ReplicationSlotControlLock);
	return slots;
}

/* Like ReplicationSlotAcquire(), which raises an ERROR if another process is faster. */
static bool
try_acquire(const PgraftLogicalSlot *listed)
{
	ReplicationSlot *slot;
	pid_t owner = 0;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	slot = SearchNamedReplicationSlot(NameStr(listed->name), false);
	if (slot != NULL)
	{
		SpinLockAcquire(&slot->mutex);
		if (slot->data.database == listed->database && slot->data.restart_lsn == listed->restart_lsn)
		{
			if (slot->active_pid == 0)
			{
				slot->active_pid = MyProcPid;
				MyReplicationSlot = slot;
			}
			else if (slot->data.persistency == RS_TEMPORARY)
				owner = slot->active_pid;
		}
		SpinLockRelease(&slot->mutex);
	}
	LWLockRelease(ReplicationSlotControlLock);
	if (owner != 0)
		(void) kill(owner, SIGTERM);
	return MyReplicationSlot != NULL;
}

bool
pgraft_logical_slot_drop(const PgraftLogicalSlot *listed, const char *reason)
{
	Assert(MyReplicationSlot == NULL);
	if (!try_acquire(listed))
		return false;
	ReplicationSlotDropAcquired();
	ereport(LOG, errmsg("pgraft: dropped logical slot \"%s\": %s", NameStr(listed->name), reason));
	return true;
}

bool
pgraft_logical_slots_drop_dead_copies(void)
{
	/* Before the list, because WAL is removed when a copy has moved on. */
	const XLogRecPtr begin = pgraft_wal_begin();
	List *slots = pgraft_logical_slots();
	bool dropped = true;

	foreach_ptr(PgraftLogicalSlot, slot, slots)
	{
		if (slot->synced && !slot->invalidated && !XLogRecPtrIsInvalid(slot->restart_lsn) && slot->restart_lsn < begin)
			dropped &= pgraft_logical_slot_drop(slot, "it is a copy that needs WAL which this server lacks");
	}
	list_free_deep(slots);
	return dropped;
}
