/*
 * consensus.h
 *	  One member of the Raft group, for the process that runs it: PostgreSQL's consensus worker, or pgraft-voter.
 *
 * Owns: nothing but the order in which the modules below are started and called (iteration.c).
 * Called by: that process.  It brings the libuv loop and the hooks (net/config.h).
 * Thread: everything in net/ is called from the one thread that runs the loop.  There is one group a process.
 *
 * The modules of net/, each of which calls only those before it:
 *	 clock.h, files.h, config.h, status.h	what all use
 *	 health/		answers over HTTP: who is the primary, and how the cluster is
 *	 transport/		authenticated connections between the servers
 *	 raft/			libraft, its files, and the replicated log
 *	 peers/			the messages beside libraft's: heartbeats, leases, the death of a leader, servers that are no members yet
 *	 membership/	changes of the members, transfers of leadership, and requests for them
 *	 consensus/		puts them together
 */
#ifndef PGRAFT_CONSENSUS_H
#define PGRAFT_CONSENSUS_H

#include <uv.h>

#include "net/config.h"

/*
 * Start as far as the files allow: with Raft state the group is joined; with a formation token and an initial cluster it is formed; with a
 * `recover` file a new group of this server alone is formed from its data, in terms above the one that the file names; otherwise
 * the server waits to be added: it listens, says so to whoever connects, and joins when it is invited; role stays PGRAFT_RAFT_UNAVAILABLE
 * until then.  Errors of the files or the port end in hooks.fatal.
 */
extern void pgraft_consensus_start(uv_loop_t *loop, const PgraftConsensusConfig *config);

/*
 * pgraft_init(): form the group of the initial cluster, or of this server alone if that is empty.  Nothing to do if there is one already.
 * false with a reason in err if it cannot be formed.
 */
extern bool pgraft_consensus_form(char *err, size_t err_size);

/*
 * Propose an entry; its at_ms (except for EVENT), term (except for INTENT, RECORD and EVENT) and node_id (except for MEMBER, REMOVED, TRANSFER
 * and EVENT) are filled in.  hooks.proposal_done comes later, or at once if this server does not lead.  A proposal not reported as committed may still be committed.
 */
extern void pgraft_consensus_propose(PgraftEntry *entry, uint64_t ticket);

/*
 * A change, from this server's SQL functions or its own queue of events: done here if this server leads, else handed to the leader.
 * hooks.request_done comes later, or at once.  A request of a ticket that nobody waits for any more may be forgotten: it may still be done.
 */
extern void pgraft_consensus_request(const PgraftRequest *request, uint64_t ticket);
extern void pgraft_consensus_forget_request(uint64_t ticket);

/* The barrier of this ticket is reached. */
extern void pgraft_consensus_barrier_reached(uint64_t ticket);

/* The primary could not be prepared for the hand-over that hooks.want_switchover asked for: everything goes on as before. */
extern void pgraft_consensus_switchover_failed(const char *why);

/* Ask a voter to take over; 0: the one that is furthest.  false: not leader, unknown, or a transfer is under way. */
extern bool pgraft_consensus_transfer(int32_t node_id);

/* This server's report of its data: goes to the leader of its term at once, and again with each acknowledgement of a heartbeat. */
extern void pgraft_consensus_report(const PgraftReport *report);

/* The WAL that this server received has stopped coming: is the leader dead? */
extern void pgraft_consensus_stream_ended(void);

/* For every connection that is made from now on. */
extern void pgraft_consensus_use_keys(const PgraftKeys *keys);

/*
 * Leave the loop soon: a leader first hands leadership to the voter that is furthest and was heard lately, for at most half a second.
 */
extern void pgraft_consensus_stop(void);

#endif
