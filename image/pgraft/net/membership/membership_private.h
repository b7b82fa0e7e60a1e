/*
 * membership_private.h
 *	  The state behind membership.h, for membership.c and membership_view.c only.
 */
#ifndef PGRAFT_MEMBERSHIP_PRIVATE_H
#define PGRAFT_MEMBERSHIP_PRIVATE_H

#include "net/libraft.h"
#include "net/membership/membership.h"

typedef struct PgraftMembership
{
	uint64_t term;		   /* the term that this state belongs to */
	PgraftChange change;   /* the requested change; repairs are derived in each iteration */
	bool changing;		   /* libraft holds raft_change */
	PgraftStep submitted;  /* the step that raft_change carries */
	bool forgetting;	   /* a REMOVED entry is waiting to be committed */
	int64_t failed_ms;	   /* when the last step failed; 0: it succeeded */
	uint64_t last_ticket;  /* of barriers */
	PgraftBarrier wanted;  /* ticket 0: none */
	PgraftBarrier reached; /* ticket 0: none */
	/* By node id: since when it is in the state but not in the configuration, or 0. */
	int64_t orphan_since_ms[PGRAFT_MAX_NODES + 1];
	char addresses[PGRAFT_MAX_NODES + 1][PGRAFT_ADDRESS_SIZE]; /* each id's last address in the configuration */
	bool in_touch[PGRAFT_MAX_NODES + 1];
	int64_t invited_ms[PGRAFT_MAX_NODES + 1];
	struct raft_change raft_change;
} PgraftMembership;

extern PgraftMembership pgraft_membership;

#endif
