/*
 * lease.h
 *	  Computes how long a leader may assume that it still leads (safety.md R15).
 *
 * A voter that acknowledges a heartbeat heard from the leader no earlier than the heartbeat was sent.  So the lease
 * starts at the *send* time of the newest heartbeat that a majority has acknowledged.  Any delay of the heartbeat, the
 * acknowledgement or the leader can only shorten the lease.
 */
#ifndef PGRAFT_LEASE_H
#define PGRAFT_LEASE_H

#include <stdint.h>

/*
 * Returns the end of the lease, or 0 if no majority has acknowledged a heartbeat.  acked_ms has, for each of the n
 * voters (at most PGRAFT_MAX_NODES), the send time of the newest heartbeat that it acknowledged, or 0.  The leader's
 * own element is the current time.
 */
extern int64_t pgraft_lease_until(const int64_t *acked_ms, int n, int64_t timeout_ms);

#endif
