/*
 * flow_control.h
 *	  How much WAL a primary may write so that its standbys replay it in time: no clock of its own.
 *
 * A promotion begins when a standby has replayed all that it has.  Nothing in PostgreSQL keeps clients from writing faster than that, for minutes.
 */
#ifndef PGRAFT_FLOW_CONTROL_H
#define PGRAFT_FLOW_CONTROL_H

#include <stdbool.h>
#include <stdint.h>

#include "core/types.h"

#define PGRAFT_REPLAY_TARGET_MS 200

/* What a standby says of itself, and when by its own clock. */
typedef struct PgraftReplayed
{
	uint64_t flushed;
	uint64_t replayed;
	int64_t time_ms;
} PgraftReplayed;

typedef struct PgraftReplay
{
	int32_t node_id; /* 0: none */
	int64_t seen_ms;
	uint64_t left; /* that it has received and not replayed yet */
	int64_t rate; /* bytes that it replays in a millisecond while it has enough to do; 0: not known, or it is held up */

	/* The next measurement of that: where it began, and whether there has been enough to do since. */
	PgraftReplayed measured;
	bool busy;
} PgraftReplay;

typedef struct PgraftFlow
{
	PgraftReplay standbys[PGRAFT_MAX_NODES];
	int64_t rate; /* bytes of WAL that clients may write in a millisecond; 0: any number */

	/* What they have written beyond it. */
	uint64_t written;
	int64_t written_ms;
	int64_t surplus;
} PgraftFlow;

/* A look at a standby, several times a second. */
extern void pgraft_flow_observe(PgraftFlow *flow, int32_t node_id, const PgraftReplayed *said, int64_t now_ms);

/*
 * Compute flow->rate, so that no standby needs longer than target_ms for what it has left; 0: never slow anybody down.  One that is held up, by a reader
 * for instance, would not get on by it, and does not count.
 */
extern void pgraft_flow_limit(PgraftFlow *flow, int64_t target_ms, int64_t now_ms);

/* written: the end of WAL.  Returns for how many milliseconds nobody may write more. */
extern int64_t pgraft_flow_pause(PgraftFlow *flow, uint64_t written, int64_t now_ms);

#endif
