/*
 * consumers.c
 *	  See consumers.h.
 */
#include "core/consumers.h"

#include <stddef.h>

#define SNAPSHOT_INTERVAL_MS 2000

/* Longer than a former primary needs to return and to start synchronizing. */
#define IDLE_AFTER_MS 60000

uint64_t
pgraft_release_position(uint64_t released, uint64_t confirmed, uint64_t required)
{
	return confirmed >= required && confirmed > released ? confirmed : released;
}

PgraftSlotFate
pgraft_slot_fate(PgraftSlotPresence presence, bool failover, bool admitted)
{
	if (presence == PGRAFT_SLOT_VALID)
		return PGRAFT_FATE_KEPT;
	if (presence == PGRAFT_SLOT_INVALIDATED)
		return PGRAFT_FATE_INVALIDATED;
	if (admitted)
		return PGRAFT_FATE_DROPPED;
	return failover ? PGRAFT_FATE_NOT_SYNCHRONIZED : PGRAFT_FATE_NO_FAILOVER;
}

const char *
pgraft_loss_reason(PgraftSlotFate fate)
{
	switch (fate)
	{
		case PGRAFT_FATE_NOT_SYNCHRONIZED:
			return "not_synchronized";
		case PGRAFT_FATE_NO_FAILOVER:
			return "no_failover";
		case PGRAFT_FATE_INVALIDATED:
			return "invalidated";
		default:
			return NULL;
	}
}

bool
pgraft_snapshot_is_due(int64_t since_snapshot_ms, int64_t since_activity_ms)
{
	return since_snapshot_ms >= SNAPSHOT_INTERVAL_MS && since_activity_ms < IDLE_AFTER_MS;
}
