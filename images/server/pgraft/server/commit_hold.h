/*
 * commit_hold.h
 *	  Pauses new commits and tracks running ones, so that no commit is in flight during a switchover.
 *
 * A paused commit has not written its record.  It continues on release, or fails cleanly if this server is no longer
 * the primary.
 */
#ifndef PGRAFT_COMMIT_HOLD_H
#define PGRAFT_COMMIT_HOLD_H

#include <stdbool.h>

#include "storage/procnumber.h"

/* Call before a commit is checked.  Waits, interruptibly, while commits are held, then marks it as under way. */
extern void pgraft_commit_begin(void);

/* Call when the outcome is known.  No-op if no commit has begun. */
extern void pgraft_commit_end(void);

/* From the role worker. */
extern void pgraft_commits_hold(void);
extern void pgraft_commits_release(void);

/* From any process. */
extern bool pgraft_commits_are_held(void);

/* Is any process between pgraft_commit_begin() and pgraft_commit_end(), past the wait? */
extern bool pgraft_commits_under_way(void);

/* Is any process still waiting, or yet to report to its client that the commit failed? */
extern bool pgraft_commits_waiting(void);
extern bool pgraft_commit_is_held(ProcNumber process);

#endif
