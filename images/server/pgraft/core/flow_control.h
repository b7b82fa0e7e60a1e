/*
 * flow_control.h
 *	  Limits the primary's WAL rate so that standbys keep up with replay.  The caller passes the time in.
 *
 * A standby must replay all its WAL before it is promoted.  PostgreSQL itself lets clients outrun replay for minutes.
 */
#ifndef PGRAFT_FLOW_CONTROL_H
#define PGRAFT_FLOW_CONTROL_H

#include <stdbool.h>
#include <stdint.h>

#include "core/types.h"

#define PGRAFT_REPLAY_TARGET_MS 200

/* The positions that a standby reports, with the time by its own clock. */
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
	uint64_t left; /* bytes received but not replayed yet */
	int64_t rate;  /* bytes replayed per millisecond while busy; 0: unknown, or replay is blocked */

	/* The start of the current rate measurement, and whether the standby has been busy since then. */
	PgraftReplayed measured;
	bool busy;
} PgraftReplay;

typedef struct PgraftFlow
{
	PgraftReplay standbys[PGRAFT_MAX_NODES];
	int64_t rate; /* bytes of WAL that clients may write per millisecond; 0: unlimited */

	/* The end of WAL at the last call, and the bytes written in excess of the rate. */
	uint64_t written;
	int64_t written_ms;
	int64_t surplus;
} PgraftFlow;

/* Records a standby's progress.  Call it several times a second. */
extern void pgraft_flow_observe(PgraftFlow *flow, int32_t node_id, const PgraftReplayed *sample, int64_t now_ms);

/*
 * Sets flow->rate so that no standby needs more than target_ms to replay its backlog.  A target of 0 disables
 * throttling.  A standby whose replay is blocked, by a query for instance, is ignored: throttling would not help it.
 */
extern void pgraft_flow_limit(PgraftFlow *flow, int64_t target_ms, int64_t now_ms);

/* Given the current end of WAL, returns how many milliseconds writers must pause. */
extern int64_t pgraft_flow_pause(PgraftFlow *flow, uint64_t written, int64_t now_ms);

#endif
