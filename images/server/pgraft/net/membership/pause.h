/*
 * pause.h
 *	  Begins and ends a timed pause of failover (core/timed_pause.h).
 *
 * Owns: the time for which this member has seen the pause.
 * Called by: leader_requests.c, and the member's tick.
 */
#ifndef PGRAFT_PAUSE_H
#define PGRAFT_PAUSE_H

#include "net/raft/log.h"

/* Does this server lead, with its whole log applied?  Otherwise a user's pause may be on its way. */
extern bool pgraft_pause_may_change(void);

/* Requires pgraft_pause_may_change().  0 seconds end the pause.  A user's pause stays as it is, which is a success. */
extern void pgraft_pause_set(int seconds, PgraftProposalDone done, uint64_t ticket);

/* Call it while Raft runs. */
extern void pgraft_pause_tick(void);

#endif
