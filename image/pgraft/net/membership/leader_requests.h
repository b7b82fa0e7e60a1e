/*
 * leader_requests.h
 *	  The leader's side of requests: checks and executes those of all servers.
 *
 * Owns: the accepted requests, called jobs. A job is dropped when the term changes or its sender disconnects.
 * Called by: requests.c for local requests; consensus/ for remote ones and in each loop iteration.
 */
#ifndef PGRAFT_LEADER_REQUESTS_H
#define PGRAFT_LEADER_REQUESTS_H

#include <uv.h>

#include "core/peer_message.h"

#define PGRAFT_MAX_DOING 64

typedef enum PgraftDoingState
{
	PGRAFT_DOING_NONE = 0, /* a free slot */
	PGRAFT_DOING_WAITS,	   /* until this leader is the primary and no other change is in progress */
	PGRAFT_DOING_CHANGE,   /* its membership change or leadership transfer is in progress */
	PGRAFT_DOING_PROPOSED  /* its entry is waiting to be committed */
} PgraftDoingState;

typedef struct PgraftDoing
{
	PgraftDoingState state;
	int32_t from;
	uint64_t ticket;	/* the sender's */
	const void *stream; /* the connection it arrived on */
	PgraftRequest request;
	int64_t since_ms;
	uint64_t proposal; /* identifies the proposal in JOB_PROPOSED */
} PgraftDoing;

/* `outcome` receives the outcomes of local requests. */
extern void pgraft_leader_requests_init(uv_loop_t *loop,
										void (*outcome)(int32_t leader, uint64_t ticket, const PgraftOutcome *outcome));

/* Accepts or refuses a request. */
extern void pgraft_leader_requests_begin(int32_t from, uint64_t ticket, const PgraftRequest *request);

/* Call in each loop iteration. */
extern void pgraft_leader_requests_tick(void);

/* ---- request_conflicts.c ---- */

/* Does it come one at a time? (R14) */
extern bool pgraft_request_is_exclusive(PgraftRequestKind kind);

/* Is it wrong, impossible, or in conflict with these requests or with what else is under way? */
extern bool pgraft_request_refused(const PgraftDoing *all, const PgraftRequest *request, PgraftOutcome *outcome);

/* Can the obstacle be gone in a moment? */
extern bool pgraft_request_may_wait(const PgraftRequest *request, const PgraftOutcome *obstacle);

#endif
