/*
 * timed_pause.h
 *	  A pause of failover that the servers end by themselves (safety.md R49).
 *
 * In the log it is an EVENT that states the limit, directly followed by failover_enabled = false.  Older servers apply
 * both and keep both in their snapshots, so the state needs no field for it.  Any later value of failover_enabled
 * replaces it.
 */
#ifndef PGRAFT_TIMED_PAUSE_H
#define PGRAFT_TIMED_PAUSE_H

#include "core/state_machine.h"

/* The key of the request.  It never becomes a CONFIG entry, which older servers would reject. */
#define PGRAFT_PAUSE_KEY  "pause_limit"
#define PGRAFT_PAUSE_HINT "It is 1 to 3600 seconds, or 0 to end such a pause."

/* When this process first saw the pause.  Begins zeroed. */
typedef struct PgraftPauseWatch
{
	uint64_t term;
	int64_t at_ms; /* with term, identifies the pause */
	int64_t seen_ms;
} PgraftPauseWatch;

extern bool pgraft_pause_parse(const char *text, int *seconds);

/* Makes the EVENT.  The caller sets its time, term and node. */
extern void pgraft_pause_announcement(PgraftEntry *entry, int seconds);

/* The limit in seconds.  0 if failover is enabled, or paused without a limit. */
extern int pgraft_pause_limit(const PgraftState *state);

/* Call it on every member, leading or not, so that an election does not restart the time.  now_ms is monotonic. */
extern bool pgraft_pause_is_over(PgraftPauseWatch *watch, const PgraftState *state, int32_t self, int64_t now_ms,
								 int64_t wall_ms);

#endif
