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

/* `outcome` receives the outcomes of local requests. */
extern void pgraft_leader_requests_init(uv_loop_t *loop,
										void (*outcome)(int32_t leader, uint64_t ticket, const PgraftOutcome *outcome));

/* Accepts or refuses a request. */
extern void pgraft_leader_requests_begin(int32_t from, uint64_t ticket, const PgraftRequest *request);

/* Call in each loop iteration. */
extern void pgraft_leader_requests_tick(void);

#endif
