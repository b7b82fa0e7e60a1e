/*
 * probe.h
 *	  Asking the kernel of another server whether anybody still listens on a port there: a bare connection, without a greeting and without resolving names.
 *
 * Owns: that connection; there is one at a time.
 * Called by: detection.c.
 * Thread: that of the libuv loop, as all of net/.
 */
#ifndef PGRAFT_PROBE_H
#define PGRAFT_PROBE_H

#include <netinet/in.h>
#include <uv.h>

#include "core/suspicion.h"

/* What the probe has found; a connection that was accepted and then ends is told of as well.  why: static text. */
typedef void (*PgraftProbed)(PgraftProbeResult answer, const char *why);

/* In place of the one before.  false: nothing can be learned, for want of memory or descriptors. */
extern bool pgraft_probe_begin(uv_loop_t *loop, const struct sockaddr_in *address, PgraftProbed probed);

/* Nothing is told any more. */
extern void pgraft_probe_end(void);

#endif
