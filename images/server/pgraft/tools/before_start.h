/*
 * before_start.h
 *	  Checks the timelines on disk against the promotion history before PostgreSQL starts.
 */
#ifndef PGRAFT_BEFORE_START_H
#define PGRAFT_BEFORE_START_H

#include "tools/data_directory.h"

/*
 * Looks for a timeline that was promoted by hand (safety.md R17).  If there is one, requests a clone in rejoin_file and
 * returns true: the data must not be started.  WAL of such a timeline that was received but never replayed has changed
 * nothing, and is just removed.
 */
extern bool pgraft_discard_hand_made(const PgraftData *data, const char *rejoin_file);

/*
 * Detects data copied from a primary whose last WAL is lost, with which PostgreSQL refuses to start.  Requests a clone,
 * keeping the last known position in rejoin_file, and returns true.
 */
extern bool pgraft_discard_unreachable(const PgraftData *data, const char *rejoin_file);

/*
 * Requests a clone for data whose recovery would stop at a hole in its WAL.  The last known position is the end of the
 * WAL behind the hole, so that no server with less is promoted on this one's word (R3).
 */
extern void pgraft_discard_with_hole(const PgraftData *data, const char *rejoin_file);

/* Where two timelines have the same segment, removes the copy that lacks WAL which the server confirmed (R2). */
extern void pgraft_remove_partial_segments(const PgraftData *data);

#endif
