/*
 * consensus.h
 *	  The interface of the Raft member to its host process: PostgreSQL's consensus worker, or pgraft-voter.
 *
 * Owns: the order in which the modules below are started and called.
 * Called by: the host process, which provides the libuv loop and the hooks (net/config.h).
 * Thread: all of net/ runs on the loop's thread and needs no locks. A process hosts one member.
 *
 * Each module of net/ calls only those listed before it:
 *   *.h          clocks, files, configuration and status
 *   health/      the HTTP endpoints
 *   transport/   authenticated connections between the servers
 *   raft/        libraft, its files, and the replicated log
 *   peers/       pgraft's own messages: heartbeats, leases, failure detection, non-members, who reaches whom
 *   membership/  membership changes, leadership transfers, and the requests for them
 *   consensus/   wires the modules together
 */
#ifndef PGRAFT_CONSENSUS_H
#define PGRAFT_CONSENSUS_H

#include <uv.h>

#include "net/config.h"

/*
 * Starts the member. The first case that matches its files applies:
 * - A `recover` file: form a single-member group from the local data, above the term in the file.
 * - Raft state: resume the group.
 * - A formation token and an initial cluster: form the group.
 * - Otherwise: listen and wait for an invitation, in the role PGRAFT_RAFT_UNAVAILABLE.
 *
 * File and port errors go to hooks.fatal.
 */
extern void pgraft_consensus_start(uv_loop_t *loop, const PgraftConsensusConfig *config);

/*
 * Implements pgraft_init(): forms a group of the initial cluster, or of this server alone if that is empty. Does
 * nothing if a group exists. On failure, returns false with the reason in err.
 */
extern bool pgraft_consensus_form(char *err, size_t err_size);

/*
 * Proposes an entry. Fills in at_ms (except for EVENT), term (except for INTENT, RECORD and EVENT) and node_id (except
 * for MEMBER, REMOVED, TRANSFER and EVENT). hooks.proposal_done reports the result, immediately if this server is not
 * the leader. An entry reported as not committed may still be committed later.
 */
extern void pgraft_consensus_propose(PgraftEntry *entry, uint64_t ticket);

/*
 * Submits a change from an SQL function or the event queue to the leader, which may be this server. hooks.request_done
 * reports the outcome, possibly before this call returns. A forgotten request gets no outcome, but may still be
 * executed.
 */
extern void pgraft_consensus_request(const PgraftRequest *request, uint64_t ticket);
extern void pgraft_consensus_forget_request(uint64_t ticket);

/* Reports that the WAL barrier with this ticket is reached. */
extern void pgraft_consensus_barrier_reached(uint64_t ticket);

/* Aborts the transfer, because the primary could not prepare for hooks.want_switchover. */
extern void pgraft_consensus_switchover_failed(const char *why);

/*
 * Transfers leadership to a voter; 0 picks the most up-to-date one. Returns false if this server is not the leader, the
 * voter is unknown or unreachable, or a transfer is in progress.
 */
extern bool pgraft_consensus_transfer(int32_t node_id);

/* The same, after the event gave_up with that cause. Call it again for as long as this server leads. */
extern void pgraft_consensus_give_up(int32_t node_id, const char *cause);

/* Sets this server's position report. It goes to the leader of its term now and with every acknowledgement. */
extern void pgraft_consensus_report(const PgraftReport *report);

/* Tells the other servers whether this one hangs, in its row of the picture (core/reach.h). */
extern void pgraft_consensus_set_hung(bool hung);

/* Reports that the incoming WAL stream ended, which triggers a probe of the leader. */
extern void pgraft_consensus_stream_ended(void);

/* Sets the keys for future connections. */
extern void pgraft_consensus_use_keys(const PgraftKeys *keys);

/* Reads the links file again, and ends the connections in plain text that it no longer allows. */
extern void pgraft_consensus_reload_links(void);

/* Call after the loop has stopped, if another process will take this member's place (net/peers/absence.h). */
extern void pgraft_consensus_announce_absence(void);

/* Call after the loop has stopped. With TLS, the last messages would otherwise end with the process. */
extern void pgraft_consensus_flush(void);

/* Stops the loop. A leader first spends up to 0.5 s transferring leadership to the best reachable voter. */
extern void pgraft_consensus_stop(void);

#endif
