/*
 * logical_slots.h
 *	  Lists this server's logical slots.
 */
#ifndef PGRAFT_LOGICAL_SLOTS_H
#define PGRAFT_LOGICAL_SLOTS_H

#include "nodes/pg_list.h"

typedef struct PgraftLogicalSlot
{
	NameData name;
	Oid database;
	bool failover;
	bool synced; /* it was made as a copy of a primary's slot */
	bool persistent;
	bool invalidated;
	bool active;
} PgraftLogicalSlot;

/* A list of PgraftLogicalSlot, in the current memory context.  A slot that is being created is not persistent yet. */
extern List *pgraft_logical_slots(void);

#endif
