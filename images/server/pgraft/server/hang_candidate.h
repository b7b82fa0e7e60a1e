/*
 * hang_candidate.h
 *	  Asks core/candidate.c to which server a hung leader gives up.  The role worker's view is no help: it may be old.
 */
#ifndef PGRAFT_HANG_CANDIDATE_H
#define PGRAFT_HANG_CANDIDATE_H

#include "core/hang.h"
#include "net/status.h"

/* Call at each look of a leader, so that it remembers the streams that a hang ends.  Takes no LWLock. */
extern void pgraft_hang_note_streams(const PgraftRaftStatus *raft, const PgraftState *state);

/* On a leader: a sound server that could take over, or 0. */
extern int32_t pgraft_hang_candidate(const PgraftRaftStatus *raft, const PgraftState *state, PgraftPart part);

#endif
