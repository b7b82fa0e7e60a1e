/*
 * slots.h
 *	  Two physical replication slots per other member (safety.md R10, R30).
 *
 * A member streams on pgraft_node_<id>.  A slot has only one active user, so no member can confirm twice.  The slots also
 * retain that member's WAL, on every server and across restarts, up to max_slot_wal_keep_size.
 *
 * PostgreSQL sets the first slot to whatever the member confirms, which is not what it needs.  The member may stop inside
 * a record, and then asks for the segment in which that record begins.  And a new stream first confirms only what is
 * replayed, which can move the slot back far enough to be invalidated.  So nobody streams on pgraft_node_<id>_kept, and
 * the primary moves it only forward, to the segment that the member would ask for.
 *
 * A checkpoint reads the lowest slot when it begins.  At its end it invalidates each slot that was set below that
 * meanwhile, and removes the WAL.  So slots must have their positions before a checkpoint, and should not move back.
 *
 * A server that copies the data without being a member, or to become a new one, creates a clone's slot on its source
 * (images/server/node/data/clone.sh).  That retains the WAL that is written until the server has replayed its copy and streams.
 */
#ifndef PGRAFT_SLOTS_H
#define PGRAFT_SLOTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "net/status.h"

#define PGRAFT_SLOT_NAME_SIZE 32

/* What happens to a slot that has a position already. */
typedef enum PgraftSlotMove
{
	PGRAFT_SLOT_IF_UNSET, /* it stays */
	PGRAFT_SLOT_FORWARD,
	PGRAFT_SLOT_EITHER_WAY
} PgraftSlotMove;

extern void pgraft_slot_name(int32_t node_id, char *buf, size_t size);

/* Whether the name is that of a member's or a clone's slot. */
extern bool pgraft_slot_is_of_server(const char *name);

/*
 * Once after a start.  The members' slots keep their WAL, and one without a position gets all that there is.  They let
 * go of the rows that they protected from vacuum, because a standby would have the primary protect those for ever.
 * All WAL is retained until slots are next reserved or moved.
 */
extern void pgraft_slots_resume(void);

/* Drops the members' inactive slots. */
extern void pgraft_slots_drop_all(void);

/* The same, but keeps the slots of these members. */
extern void pgraft_slots_drop_except(const int32_t *node_ids, int n);

/* Drops the slots of clones that stream, or were abandoned.  raft is NULL on a standby, which no clone streams from. */
extern void pgraft_slots_drop_of_clones(const PgraftRaftStatus *raft);

/* Creates the missing slots, without reserving WAL.  On failure, such as a full disk, logs why and returns false. */
extern bool pgraft_slots_create(const int32_t *node_ids, int n);

/*
 * On a new primary: retains WAL since the last checkpoint for those members that neither stream nor have WAL reserved.
 * The old primary needs it after its rewind.  As for any slot, max_slot_wal_keep_size is the limit.
 */
extern void pgraft_slots_reserve(const int32_t *node_ids, int n);

/*
 * In recovery: retains WAL from this position for members that return after a promotion.  If this server's own WAL
 * begins later, as on a clone, from there.
 */
extern void pgraft_slots_keep(const int32_t *node_ids, int n, uint64_t from, PgraftSlotMove move);

/* On the primary, on every tick: moves the second slot of each member that streams past the WAL that it needs no more. */
extern void pgraft_slots_release_confirmed(const int32_t *node_ids, int n);

/* Whether any server's slot retains no WAL. */
extern bool pgraft_slots_lack_position(void);

/* How many bytes the member on this slot is behind flushed; -1 if it is not connected. */
extern int64_t pgraft_slot_lag(int32_t node_id, uint64_t flushed);

#endif
