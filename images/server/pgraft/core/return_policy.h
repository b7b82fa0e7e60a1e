/*
 * return_policy.h
 *	  When a primary hands leadership back to a preferred server (safety.md R43).
 *
 * The return is a planned switchover.  No election and no promotion depends on the preference.
 */
#ifndef PGRAFT_RETURN_POLICY_H
#define PGRAFT_RETURN_POLICY_H

#include "core/policy.h"

/* Of two preferred servers, the one with the later state decides. */
typedef enum PgraftReturnState
{
	PGRAFT_RETURN_NEEDLESS = 0, /* no server is preferred, or this one is, or it is not the primary */
	PGRAFT_RETURN_RESTS,		/* after a manual switchover */
	PGRAFT_RETURN_PAUSED,		/* failover is */
	PGRAFT_RETURN_OPERATION,	/* a deploy, a command or a backup is under way */
	PGRAFT_RETURN_UNSOUND,
	PGRAFT_RETURN_WAITS, /* it has not been sound for long enough */
	PGRAFT_RETURN_NO_MAJORITY,
	PGRAFT_RETURN_LAGS,
	PGRAFT_RETURN_LACKS_SLOTS,
	PGRAFT_RETURN_DUE
} PgraftReturnState;

typedef struct PgraftReturn
{
	PgraftReturnState state;
	int32_t node_id; /* from WAITS on: the candidate */
	int64_t left_ms; /* WAITS */
} PgraftReturn;

/* What the primary has observed, beside its view. */
typedef struct PgraftReturnFacts
{
	int64_t now_ms; /* > 0 */
	bool operation;
	uint32_t slots;							  /* its logical slots, as in PgraftReport */
	int64_t replay_lag[PGRAFT_MAX_NODES + 1]; /* bytes, by node id; -1: it does not stream with complete data */
} PgraftReturnFacts;

/* Carries over between the calls of one primary, and begins zeroed. */
typedef struct PgraftReturnWatch
{
	int64_t sound_since_ms[PGRAFT_MAX_NODES + 1]; /* 0: it is not sound */
} PgraftReturnWatch;

/* Does the primary `self` have to watch for a return? */
extern bool pgraft_owes_return(const PgraftState *state, int32_t self);

/* Call on each tick of a primary that owes one.  DUE is returned once: the candidate's wait then begins again. */
extern PgraftReturn pgraft_decide_return(const PgraftView *view, const PgraftReturnFacts *facts,
										 PgraftReturnWatch *watch);

/* As in the setting pgraft.preference. */
extern const char *pgraft_return_state_name(PgraftReturnState state);

#endif
