/*
 * detection.h
 *	  Detects a dead leader quickly and decides when this server campaigns. core/suspicion.h has the rules.
 *
 * Owns: the suspicion, the probe of the leader's port (probe.h), and libraft's election timeout.
 * Called by: consensus/, on messages and disconnects and in each loop iteration.
 *
 * When a process dies, the kernel closes its sockets, which ends its peer connections or its WAL stream. This server
 * then probes that process's port at the last known address, as it does when the leader has been silent for its whole
 * lease. Suspecting the leader does not depose it: followers only campaign sooner, and still need to win a pre-vote.
 */
#ifndef PGRAFT_DETECTION_H
#define PGRAFT_DETECTION_H

#include <uv.h>

#include "core/suspicion.h"

extern void pgraft_detection_init(uv_loop_t *loop);
extern void pgraft_detection_tick(void);

/* Stops raising suspicions. Call at shutdown. */
extern void pgraft_detection_end(void);

/* Updates libraft's election timeout. Call before libraft starts and in each loop iteration. */
extern void pgraft_detection_set_timeout(void);

/* Events: a peer connection closed; the incoming WAL stream ended; a leader's message arrived. */
extern void pgraft_detection_disconnected(int32_t node_id);
extern void pgraft_detection_stream_ended(void);
extern void pgraft_detection_heard(int32_t from, uint64_t term);

/* For tests that inject a false suspicion. */
extern PgraftSuspicion *pgraft_detection_suspicion(void);

#endif
