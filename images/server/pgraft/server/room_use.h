/*
 * room_use.h
 *	  Counts what this session's transaction has written, and finds the disk on which it does not fit (safety.md R52).
 *
 * A signal handler may call the first two functions, but not while it interrupts a call of any of them.
 */
#ifndef PGRAFT_ROOM_USE_H
#define PGRAFT_ROOM_USE_H

#include "core/room.h"

/* Does a server have too little room for this transaction?  If so, *disk describes its disk. */
extern bool pgraft_use_overdraws(PgraftRoomCount *disk);

/* Has it written large temporary files since pgraft_use_pause()? */
extern bool pgraft_use_spills(void);

/* Counts the transaction's WAL although it may have no id, as after pg_logical_emit_message(). */
extern void pgraft_use_note_write(void);

/* Begins to count from nothing. */
extern void pgraft_use_reset(void);

/* The same, after a commit inside a statement.  CREATE INDEX CONCURRENTLY then builds without a transaction id. */
extern void pgraft_use_reset_after_commit(void);

/* What is written between these two calls does not count. */
extern void pgraft_use_pause(void);
extern void pgraft_use_resume(void);

#endif
