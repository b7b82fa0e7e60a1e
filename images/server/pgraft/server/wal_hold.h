/*
 * wal_hold.h
 *	  Stops WAL from reaching the disk, so that this server cannot get ahead of a switchover's candidate.
 *
 * Sessions that need to write WAL wait uninterruptibly, so the hold lasts no longer than the switchover.
 */
#ifndef PGRAFT_WAL_HOLD_H
#define PGRAFT_WAL_HOLD_H

#include <stdbool.h>

/*
 * Role worker.  Returns false if concurrent writes interfered; try again.  On success the caller holds WALWriteLock,
 * and no WAL past the flush position is on disk.
 */
extern bool pgraft_wal_hold(void);
extern void pgraft_wal_release(void);
extern bool pgraft_wal_is_held(void);

#endif
