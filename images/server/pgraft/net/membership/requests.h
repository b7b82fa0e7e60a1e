/*
 * requests.h
 *	  The sender's side of requests: forwards each local request to the leader and reports its outcome once.
 *
 * Owns: the local requests that have no outcome yet.
 * Called by: consensus/, for the host process, on messages and in each loop iteration.
 *
 * A request is identified by its sender's node id and ticket.
 */
#ifndef PGRAFT_REQUESTS_H
#define PGRAFT_REQUESTS_H

#include "core/peer_message.h"

/* See pgraft_consensus_request() and pgraft_consensus_forget_request(). */
extern void pgraft_requests_submit(const PgraftRequest *request, uint64_t ticket);
extern void pgraft_requests_forget(uint64_t ticket);

/* Handles leader changes, lost connections and deadlines. Call in each loop iteration. */
extern void pgraft_requests_tick(void);

/* Delivers an outcome from the leader, which may be this server. */
extern void pgraft_requests_outcome(int32_t leader, uint64_t ticket, const PgraftOutcome *outcome);

/* Settles all requests, because this server was removed and is about to exit. */
extern void pgraft_requests_removed(void);

#endif
