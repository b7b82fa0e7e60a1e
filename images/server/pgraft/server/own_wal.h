/*
 * own_wal.h
 *	  Keeps applications away from data that last ran as a primary, until it has replayed its own WAL (safety.md R48).
 *
 * A primary does not record in pg_control how far its pages reach.  Until its first checkpoint the position of its
 * promotion stays there, and PostgreSQL opens at that position, with pages that are newer than replay.  After that
 * checkpoint it opens at the first record that it cannot read, even if more WAL follows.
 */
#ifndef PGRAFT_OWN_WAL_H
#define PGRAFT_OWN_WAL_H

#define PGRAFT_OWN_WAL_MESSAGE \
	"this server admits no application until it has replayed the WAL that it wrote as a primary"

/* Postmaster, once shared memory exists, and before recovery changes pg_control. */
extern void pgraft_own_wal_init(void);

/* May pages be newer than replay?  Any process; takes no lock. */
extern bool pgraft_own_wal_is_unreplayed(void);

/* The others are for the role worker.  Would a quick search for the end of that WAL stop at damage (R29)? */
extern bool pgraft_own_wal_has_gap(void);

/* Call on each tick.  Returns true if it needs another tick soon. */
extern bool pgraft_own_wal_tick(void);

#endif
