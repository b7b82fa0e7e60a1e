/*
 * wal_receiver.h
 *	  Stops the WAL receiver (safety.md R5), and hooks into its connections.
 */
#ifndef PGRAFT_WAL_RECEIVER_H
#define PGRAFT_WAL_RECEIVER_H

#include <stdbool.h>

#include "server/shared.h"

/*
 * From _PG_init.  Preloads libpqwalreceiver, so that receivers need not load it while a new primary waits for its first
 * standby.  Also installs the hooks, which notify the consensus worker when the other side ends a stream.
 */
extern void pgraft_wal_receiver_preload(void);

/* Signals the WAL receiver to stop, without waiting.  Returns true once none is running. */
extern bool pgraft_wal_receiver_stop(void);

/* Does a WAL receiver run with the primary_conninfo that is wanted now? */
extern bool pgraft_wal_receiver_is_current(void);

/* The second in which replay last asked for a stream; 0: never. */
extern int64_t pgraft_wal_receiver_requested(void);

/* Takes the shared lock. */
extern PgraftStreamFailures pgraft_wal_receiver_failures(void);

#endif
