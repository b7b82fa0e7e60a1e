/*
 * logical_slots.h
 *	  Lists and drops this server's logical slots.
 */
#ifndef PGRAFT_LOGICAL_SLOTS_H
#define PGRAFT_LOGICAL_SLOTS_H

#include "access/xlogdefs.h"
#include "nodes/pg_list.h"

typedef struct PgraftLogicalSlot
{
	NameData name;
	Oid database;
	XLogRecPtr restart_lsn;
	bool failover;
	bool synced; /* it was made as a copy of a primary's slot */
	bool persistent;
	bool temporary; /* it ends with its process */
	bool invalidated;
	bool active;
} PgraftLogicalSlot;

/* A list of PgraftLogicalSlot, in the current memory context.  A slot that is being created is not persistent yet. */
extern List *pgraft_logical_slots(void);

/*
 * Drops a listed slot, even a copy in recovery, and logs the reason.  Never waits: returns false if the slot is in use
 * or has changed, so list it and try again.  A temporary slot goes only with its process, which is told to exit.
 */
extern bool pgraft_logical_slot_drop(const PgraftLogicalSlot *listed, const char *reason);

/*
 * Drops the copies that need WAL from before this server's oldest segment.  PostgreSQL takes them for valid, although
 * nothing can be read from them.  Returns false if one is left for another try.
 */
extern bool pgraft_logical_slots_drop_dead_copies(void);

#endif
