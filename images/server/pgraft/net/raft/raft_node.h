/*
 * raft_node.h
 *	  This server's libraft instance: its view of the group, and its ticks. Terms are pgraft's (core/types.h).
 *
 * Owns: the instance, its io layer (io.h), and the counters.
 * Called by: all of net/ above the transport. Only raft_node.c and io_messages.c read fields of struct raft.
 */
#ifndef PGRAFT_RAFT_NODE_H
#define PGRAFT_RAFT_NODE_H

#include <raft/uv.h>

#include "net/raft/io.h"

/* Callbacks into the layers above. */
typedef struct PgraftRaftListener
{
	void (*starts)(void);								  /* libraft is about to start and needs its election timeout */
	bool (*admits)(int32_t node_id);					  /* should libraft get this server's messages? */
	void (*leader_heard)(int32_t node_id, uint64_t term); /* a leader sent entries or a heartbeat */
} PgraftRaftListener;

/* Call before any other function here. */
extern void pgraft_raft_listen(const PgraftRaftListener *listener);

/* For calls into libraft only. Do not access the fields. */
extern struct raft *pgraft_raft(void);
extern PgraftCounters *pgraft_raft_counters(void);

/* Has libraft started? Until then the term is 0, and there is no leader and no member. */
extern bool pgraft_raft_running(void);
extern uint64_t pgraft_raft_term(void);
extern bool pgraft_raft_leads(void);
extern bool pgraft_raft_follows(void);
extern int32_t pgraft_raft_leader(void); /* 0: none known */

/* libraft's newest configuration, committed or not. */
extern const struct raft_configuration *pgraft_raft_configuration(void);

/* Finds a member in that configuration; NULL if there is none. */
extern const struct raft_server *pgraft_raft_server(int32_t node_id);

/* The index of the latest committed configuration, and whether an uncommitted one follows it. */
extern uint64_t pgraft_raft_configuration_index(void);
extern bool pgraft_raft_configuration_pending(void);

/* A member's match index; 0 unless this server leads. For this server itself, its last index. */
extern uint64_t pgraft_raft_match_index(int32_t node_id);

/* The time of a member's last message on any connection (0: never). "Lately" is within the election timeout. */
extern void pgraft_raft_note_heard(int32_t node_id);
extern int64_t pgraft_raft_heard_ms(int32_t node_id);
extern bool pgraft_raft_heard_lately(int32_t node_id);

/* The time of a member's last answer to libraft, by which a leader decides whether it steps down (0: never). */
extern int64_t pgraft_raft_answered_ms(int32_t node_id);

/* Call for a message of the current term that only a leader sends. */
extern void pgraft_raft_note_led(void);

/* On the leader: is a majority reachable? Elsewhere: is the leader reachable? */
extern bool pgraft_raft_quorum(void);

/* Fills in libraft's part of the status. */
extern void pgraft_raft_describe(PgraftRaftStatus *status);

/* Passes a message to libraft and takes ownership of its buffers. */
extern void pgraft_raft_receive(struct raft_message *message);

/* Gives libraft an extra tick, so that it checks its timeouts now. */
extern void pgraft_raft_tick(void);

/* Sends a new commit index to the followers immediately. Call in each loop iteration. */
extern void pgraft_raft_broadcast_commit(void);

/* Keep the streams to the other members open: see raft_node.c. */
extern void pgraft_raft_warm_streams(void);

/* Forgets a leader that is presumed dead. Its next message makes this server follow it again. */
extern void pgraft_raft_unfollow(void);

/* A candidate raises its term again only after a new pre-vote. */
extern void pgraft_raft_return_to_pre_vote(void);

/* is_candidate() includes the pre-vote phase; asks_for_votes() does not. */
extern bool pgraft_raft_asks_for_votes(void);
extern bool pgraft_raft_is_candidate(void);

/* ---- for raft/group.c, which starts it ---- */

/* Initializes libraft in `directory` without loading the log. Set the layer's untrusted and stuck_joining first. */
extern void pgraft_raft_init(uv_loop_t *loop, const char *directory, struct raft_uv_transport *transport,
							 struct raft_fsm *fsm);
extern void pgraft_raft_start(void);
extern PgraftIo *pgraft_raft_layer(void);

#endif
