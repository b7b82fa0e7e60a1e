/*
 * health.h
 *	  The HTTP endpoints: health checks, cluster overview, metrics, and a stream of role changes (docs/reference/health.md).
 *
 * Owns: the port of pgraft.health_address, its connections, and the outage history. core/health.h builds the responses.
 * Called by: consensus/, in each loop iteration.
 *
 * HTTP shares its thread with Raft. Nothing here blocks, and the work that clients can cause is bounded.
 */
#ifndef PGRAFT_NET_HEALTH_H
#define PGRAFT_NET_HEALTH_H

#include <uv.h>

#include "core/state_machine.h"
#include "net/status.h"

/* Starts listening if an address is configured. A failure is only a warning. */
extern void pgraft_health_begin(uv_loop_t *loop);

/* Call after any possible change. The caller owns both arguments and keeps them valid until the next call. */
extern void pgraft_health_update(const PgraftRaftStatus *status, const PgraftState *state);

/* Closes all connections at shutdown, so that clients stop relying on this server. */
extern void pgraft_health_end(void);

#endif
