/*
 * heartbeat.h
 *	  The leader's heartbeats, the followers' acknowledgements and reports, and the resulting lease (safety.md R15).
 *
 * Owns: the latest heartbeat, the position reports, and the lease. They are reset when the term changes.
 * Called by: consensus/, on messages and in each loop iteration. net/membership only reads.
 */
#ifndef PGRAFT_HEARTBEAT_H
#define PGRAFT_HEARTBEAT_H

#include <uv.h>

#include "core/peer_message.h"
#include "net/status.h"

extern void pgraft_heartbeat_init(uv_loop_t *loop);
extern void pgraft_heartbeat_tick(void);

/* Events: a heartbeat or acknowledgement arrived; an outgoing peer connection was established. */
extern void pgraft_heartbeat_receive(int32_t from, const PgraftPeerMessage *message);
extern void pgraft_heartbeat_connected(int32_t node_id);

/* See pgraft_consensus_report(). */
extern void pgraft_heartbeat_report(const PgraftReport *report);

/* The latest heartbeat sent or received in this term. If there is none, the result is NULL or has term 0. */
extern const PgraftHeartbeat *pgraft_heartbeat_newest(void);

/* Leader: the newest report of another server in this term; its term is 0 if there is none. */
extern const PgraftReport *pgraft_heartbeat_report_of(int32_t node_id);

/* Leader: when it sent the newest heartbeat that a member has acknowledged in this term; 0: none. */
extern int64_t pgraft_heartbeat_acknowledged_ms(int32_t node_id);

/* Adds the heartbeat, the lease and the reports to a status whose term and peers are filled in. */
extern void pgraft_heartbeat_describe(PgraftRaftStatus *status);

#endif
