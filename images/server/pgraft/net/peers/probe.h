/*
 * probe.h
 *	  Checks whether a process still listens on a remote port, with a plain TCP connect: no greeting and no DNS.
 *
 * Owns: the probe connection. There is one at a time.
 * Called by: detection.c.
 */
#ifndef PGRAFT_PROBE_H
#define PGRAFT_PROBE_H

#include <netinet/in.h>
#include <uv.h>

#include "core/suspicion.h"

/* Reports the result, and is called again if an accepted connection closes. `why` is a static string. */
typedef void (*PgraftProbed)(PgraftProbeResult answer, const char *why);

/* Starts a probe, cancelling the previous one. Returns false when out of memory or file descriptors. */
extern bool pgraft_probe_begin(uv_loop_t *loop, const struct sockaddr_in *address, PgraftProbed probed);

/* Cancels the probe. Its callback is not called again. */
extern void pgraft_probe_end(void);

#endif
