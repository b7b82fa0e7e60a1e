/*
 * conflicts.h
 *	  Ends sessions that block replay, and with it a freeze or a promotion (safety.md R5, R9).
 */
#ifndef PGRAFT_CONFLICTS_H
#define PGRAFT_CONFLICTS_H

#include "storage/proc.h"

/*
 * Role worker, on each tick while it waits for the startup process: cancels the queries that block it, if any.  A
 * session whose client has stopped reading is terminated, because a cancel does not interrupt its write.
 */
extern void pgraft_end_conflicts(void);

/*
 * Role worker, on each tick of a following standby: terminates sessions that PostgreSQL has cancelled (after
 * max_standby_streaming_delay) but that are stuck writing to their client.
 */
extern void pgraft_end_overdue_writers(void);

/* NULL until the startup process has read the role worker's settings once. */
extern const PGPROC *pgraft_startup_process(void);

/* Does the startup process wait for a session at this moment? */
extern bool pgraft_replay_is_in_conflict(void);

/* A session that probably blocks replay; NULL if replay is not blocked. */
extern const PGPROC *pgraft_replay_blocker(void);

#endif
