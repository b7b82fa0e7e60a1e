/*
 * prospects.h
 *	  What the picture of the network says of each voter as the next primary.
 */
#ifndef PGRAFT_PROSPECTS_H
#define PGRAFT_PROSPECTS_H

#include "core/policy.h"

/* Worst first. */
typedef enum PgraftProspect
{
	PGRAFT_PROSPECT_NO_PROMOTION = 0, /* it hangs, or no majority could report to it */
	PGRAFT_PROSPECT_NO_COMMIT,		  /* no majority could follow it */
	PGRAFT_PROSPECT_UNKNOWN,
	PGRAFT_PROSPECT_COMMITS,  /* a sound majority could follow it */
	PGRAFT_PROSPECT_CONNECTED /* and each of that majority could follow each other, so R6 finds a primary in it (S8) */
} PgraftProspect;

typedef struct PgraftProspects
{
	PgraftProspect of[PGRAFT_MAX_NODES + 1]; /* by node id */
} PgraftProspects;

/*
 * `leaving` is a primary that gives up, or 0.  It has WAL that the others lack, so it counts for no promotion.  It may
 * follow the next primary.
 */
extern PgraftProspects pgraft_prospects(const PgraftView *view, int32_t leaving);

/* False if the voter's row or its report shows that it could not be the primary. */
extern bool pgraft_seems_sound(const PgraftView *view, const PgraftVoter *voter);

#endif
