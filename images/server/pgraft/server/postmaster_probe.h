/*
 * postmaster_probe.h
 *	  Finds out whether the postmaster starts a process for a new connection (safety.md R36).
 */
#ifndef PGRAFT_POSTMASTER_PROBE_H
#define PGRAFT_POSTMASTER_PROBE_H

#include "core/hang.h"

/* From _PG_init. */
extern void pgraft_postmaster_probe_install(void);

/* Call at each look, from the consensus worker.  Does not wait. */
extern PgraftProgressSign pgraft_probe_postmaster(int64_t now_ms);

#endif
