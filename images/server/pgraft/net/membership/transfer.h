/*
 * transfer.h
 *	  Transfers leadership, on request, when a leader hangs, or before it shuts down.
 *
 * Owns: the transfer in progress. There is one at a time.
 * Called by: leader_requests.c, to begin one; consensus/, for the host process and in each loop iteration.
 *
 * A requested transfer is first committed to the log (safety.md R18). The primary then prepares, so that clients wait
 * only briefly and no server is ahead of the candidate. If that succeeds, it calls pgraft_consensus_transfer().
 */
#ifndef PGRAFT_TRANSFER_H
#define PGRAFT_TRANSFER_H

#include <uv.h>

#include "core/request.h"

/* `aborted` is called when a requested transfer fails and this server is still the leader. */
extern void pgraft_transfer_init(uv_loop_t *loop, void (*aborted)(const PgraftOutcome *outcome));

/* Call in each loop iteration. */
extern void pgraft_transfer_tick(void);

/* This server must be the leader, with no transfer in progress. */
extern void pgraft_transfer_begin(int32_t to, PgraftTransferCause cause);

/* The primary could not be prepared for the transfer. */
extern void pgraft_transfer_fail(const char *why);

/* See pgraft_consensus_transfer(), pgraft_consensus_give_up() and pgraft_consensus_stop(). */
extern bool pgraft_transfer_to(int32_t node_id);
extern void pgraft_transfer_give_up(int32_t node_id, const char *cause);
extern void pgraft_transfer_and_stop(void);

/* A transfer in progress blocks membership changes, and so does a shutdown. */
extern bool pgraft_transfer_in_progress(void);
extern bool pgraft_transfer_allows_changes(void);

#endif
