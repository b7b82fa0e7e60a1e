/*
 * member.h
 *	  A Raft member without PostgreSQL: it votes and reports its position, but is never promoted.
 *
 * It does not stream, so it is frozen for every term immediately (safety.md R5).  It reports its last known position as
 * incomplete data, which counts when a leader checks for servers ahead of it, but confirms no commits (R3).  If
 * elected, it transfers leadership to the candidate that core/policy.c picks.
 */
#ifndef PGRAFT_VOTER_MEMBER_H
#define PGRAFT_VOTER_MEMBER_H

#include "net/consensus/consensus.h"

/* Sets all hooks except log, warn, fatal and lost. */
extern void pgraft_voter_hooks(PgraftConsensusHooks *hooks);

/* Call after the member has started.  known is the last known position; with NULL the member only votes. */
extern void pgraft_voter_begin(uv_loop_t *loop, int32_t node_id, const PgraftReport *known);

/*
 * Asks the primary for permission to discard the data (R23), and writes the request for a clone to rejoin_file once it
 * is granted.  Does nothing without a last known position.
 */
extern void pgraft_voter_ask_for_clone(const char *rejoin_file);

#endif
