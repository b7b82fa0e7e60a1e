/*
 * candidate.h
 *	  Compares the voters for a leader: whether R6 allows a promotion, and to which server leadership is transferred.
 *
 * Only pgraft_may_be_promoted() protects data.  The other choices rest on the picture of the network, which may be out
 * of date, so the server that they return decides again as the leader.  Each returns a node id, or 0 if there is none.
 */
#ifndef PGRAFT_CANDIDATE_H
#define PGRAFT_CANDIDATE_H

#include "core/prospects.h"

/* NULL if that node is no voter. */
extern const PgraftVoter *pgraft_find_voter(const PgraftView *view, int32_t node_id);

/* R6: a majority that includes candidate has reported, and none of them is ahead of it. */
extern bool pgraft_may_be_promoted(const PgraftView *view, const PgraftVoter *candidate);

/* Is voter reachable, not hung, promotable and not behind self? */
extern bool pgraft_is_as_good(const PgraftView *view, const PgraftVoter *voter, const PgraftVoter *self);

/* For a leader that must not promote: a promotable voter.  If the leader is promotable too, that voter is ahead of it. */
extern int32_t pgraft_candidate_ahead(const PgraftView *view, const PgraftProspects *prospects);

/*
 * S8: a promotable voter of a connected majority.  If the leader is in one too, that voter is ahead of it, so such
 * transfers end at a server that R6 allows.
 */
extern int32_t pgraft_candidate_connected(const PgraftView *view, const PgraftProspects *prospects);

/* Has a reachable voter of a connected majority yet to report? */
extern bool pgraft_awaits_connected(const PgraftView *view, const PgraftProspects *prospects);

/*
 * R25: the best replacement for a stalled leader.  Whether it can be promoted is decided later: the stalled server
 * restarts, which clears the stall, and then reports like any other.
 */
extern int32_t pgraft_candidate_after_stall(const PgraftView *view);

/*
 * R28: a sound standby that a majority without this leader could promote, and that could then commit.  Reads only self,
 * current_term, voters, state, picture and confirmations.streamed, so the consensus worker can call it too.
 */
extern int32_t pgraft_candidate_to_take_over(const PgraftView *view);

/*
 * R36: like pgraft_candidate_to_take_over().  A hung leader that can restart reports afterwards, so then any sound
 * standby will do.  While failover is paused, only the last primary will (R18).
 */
extern int32_t pgraft_candidate_after_hang(const PgraftView *view, bool can_restart);

#endif
