/*
 * progress_signs.h
 *	  Looks at the parts of this server that a login, a commit or a promotion needs (core/hang.h).
 */
#ifndef PGRAFT_PROGRESS_SIGNS_H
#define PGRAFT_PROGRESS_SIGNS_H

#include "core/hang.h"

/* From the consensus worker.  Takes no LWLock, and does not wait. */
extern void pgraft_read_progress_signs(PgraftProgressSign signs[PGRAFT_N_PARTS], int64_t now_ms);

/* Waits up to timeout_ms for the log to have room, in any thread.  A process that logs without room blocks. */
extern bool pgraft_log_has_room(int timeout_ms);

#endif
