/*
 * logical_slots.c
 *	  See logical_slots.h.
 */
#include "postgres.h"

#include "replication/slot.h"
#include "storage/spin.h"

#include "server/logical_slots.h"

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
			.failover = slot->data.failover,
			.synced = slot->data.synced,
			.persistent = slot->data.persistency == RS_PERSISTENT,
			.invalidated = slot->data.invalidated != RS_INVAL_NONE,
			.active = slot->active_pid != 0,
		};
		SpinLockRelease(&slot->mutex);
		slots = lappend(slots, copy);
	}
	LWLockRelease(ReplicationSlotControlLock);
	return slots;
}
