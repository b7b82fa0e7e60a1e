/*
 * consumers.h
 *	  Decisions about logical slots and their consumers (safety.md R34, R35).
 */
#ifndef PGRAFT_CONSUMERS_H
#define PGRAFT_CONSUMERS_H

#include <stdbool.h>
#include <stdint.h>

/*
 * The WAL position up to which consumers may decode; 0: none.  It never goes back from released.  confirmed is how far
 * a majority has confirmed.  It counts only if it reaches required: the end of the WAL that holds this primary's
 * promotion and its newest record of the slots.
 */
extern uint64_t pgraft_release_position(uint64_t released, uint64_t confirmed, uint64_t required);

typedef enum PgraftSlotPresence
{
	PGRAFT_SLOT_ABSENT,
	PGRAFT_SLOT_VALID,
	PGRAFT_SLOT_INVALIDATED
} PgraftSlotPresence;

typedef enum PgraftSlotFate
{
	PGRAFT_FATE_KEPT,
	PGRAFT_FATE_DROPPED,		  /* on purpose */
	PGRAFT_FATE_NOT_SYNCHRONIZED, /* this and the following: lost */
	PGRAFT_FATE_NO_FAILOVER,
	PGRAFT_FATE_INVALIDATED
} PgraftSlotFate;

/* What became of a recorded slot.  admitted: this primary has admitted consumers, so it has had the slot. */
extern PgraftSlotFate pgraft_slot_fate(PgraftSlotPresence presence, bool failover, bool admitted);

/* The value of pgraft_lost_slots.reason; NULL if the slot is not lost. */
extern const char *pgraft_loss_reason(PgraftSlotFate fate);

/*
 * Should the primary log its running transactions?  A slot advances only at such a record, and a new copy is temporary
 * until the slot has passed it.  An idle primary stops, because consumers write a file for each record.
 */
extern bool pgraft_snapshot_is_due(int64_t since_snapshot_ms, int64_t since_activity_ms);

#endif
