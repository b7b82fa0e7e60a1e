/*
 * slot_record.h
 *	  The record of the logical slots that exist, and of those that were lost (safety.md R35).
 *
 * It is two tables in database postgres, so it reaches the standbys and the backups with the WAL.
 */
#ifndef PGRAFT_SLOT_RECORD_H
#define PGRAFT_SLOT_RECORD_H

#include "nodes/pg_list.h"

/* Connects the calling background worker to database postgres. */
extern void pgraft_slot_record_connect(void);

/*
 * Makes the record match slots, a result of pgraft_logical_slots().  Returns true if it may have written, and then its
 * commit is flushed on this server only.  admitted: see pgraft_slot_fate().
 */
extern bool pgraft_slot_record_update(const List *slots, bool admitted);

#endif
