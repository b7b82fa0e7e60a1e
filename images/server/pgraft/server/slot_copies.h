/*
 * slot_copies.h
 *	  A standby's part of pgraft.logical_replication: lets PostgreSQL's worker synchronize the failover slots.
 */
#ifndef PGRAFT_SLOT_COPIES_H
#define PGRAFT_SLOT_COPIES_H

/* From _PG_init, with pgraft.logical_replication. */
extern void pgraft_slot_copies_install(void);

/*
 * Role worker, on each tick of a standby that follows a recorded primary.  Drops the logical slots that this server had
 * as a primary and the copies whose WAL it lacks, and keeps the others fresh.  Returns whether sync_replication_slots
 * may be on.
 */
extern bool pgraft_slot_copies_tick(void);

#endif
