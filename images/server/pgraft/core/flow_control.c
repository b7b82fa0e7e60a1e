/*
 * flow_control.c
 *	  See flow_control.h.
 */
#include "core/flow_control.h"

#include <string.h>

/* A smaller backlog is replayed almost instantly, so it is always allowed and does not show the replay rate. */
#define FREE_BYTES (4 * 1024 * 1024)

#define SAMPLE_MS  100	/* minimum length of a rate measurement */
#define BLOCKED_MS 1000 /* replay counts as blocked after this long without progress */
#define FORGET_MS  2000 /* a standby that is not observed for this long is ignored */

/* Clients always get half the replay rate, because a standby that was down may lag for a long time. */
#define MIN_RATE_DIVISOR 2

/*
 * Clients always get 5 MB/s.  A standby with a slow disk, or one that has just started, replays many small changes more
 * slowly than that, and applications should not have to wait for it.
 */
#define MIN_RATE (5 * 1024 * 1024 / 1000)

#define MAX_PAUSE_MS 20

/* After a burst, clients pay back at most this much time. */
#define SURPLUS_MS 100

static int64_t
at_most(int64_t value, int64_t limit)
{
	return value < limit ? value : limit;
}

static PgraftReplay *
replay_of(PgraftFlow *flow, int32_t node_id)
{
	PgraftReplay *unused = &flow->standbys[0];

	for (int i = 0; i < PGRAFT_MAX_NODES; i++)
	{
		if (flow->standbys[i].node_id == node_id)
			return &flow->standbys[i];
		if (flow->standbys[i].seen_ms < unused->seen_ms)
			unused = &flow->standbys[i];
	}
	memset(unused, 0, sizeof *unused);
	return unused;
}

static void
begin_measurement(PgraftReplay *replay, const PgraftReplayed *sample)
{
	replay->measured = *sample;
	replay->busy = replay->left >= FREE_BYTES;
}

/* Only a busy standby shows its rate.  An idle one replays just what it receives. */
static void
measure(PgraftReplay *replay, const PgraftReplayed *sample)
{
	const int64_t elapsed = sample->time_ms - replay->measured.time_ms;
	const int64_t bytes = (int64_t) (sample->replayed - replay->measured.replayed);

	replay->busy = replay->busy && replay->left >= FREE_BYTES;
	if (elapsed < (bytes == 0 ? BLOCKED_MS : SAMPLE_MS))
		return;
	if (replay->busy)
		replay->rate = replay->rate == 0 || bytes == 0 ? bytes / elapsed : (replay->rate + bytes / elapsed) / 2;
	begin_measurement(replay, sample);
}

void
pgraft_flow_observe(PgraftFlow *flow, int32_t node_id, const PgraftReplayed *sample, int64_t now_ms)
{
	PgraftReplay *replay = replay_of(flow, node_id);
	const bool is_new = replay->node_id == 0 || now_ms - replay->seen_ms > FORGET_MS ||
						sample->replayed < replay->measured.replayed || sample->time_ms < replay->measured.time_ms;

	replay->node_id = node_id;
	replay->seen_ms = now_ms;
	replay->left = sample->flushed > sample->replayed ? sample->flushed - sample->replayed : 0;
	if (!is_new)
	{
		measure(replay, sample);
		return;
	}
	replay->rate = 0;
	begin_measurement(replay, sample);
}

/* The limit falls as the backlog grows, so under full load the lag settles at the target. */
static int64_t
limit_for(const PgraftReplay *replay, int64_t target_ms)
{
	const int64_t in_time = replay->rate * target_ms;
	const int64_t least = replay->rate / MIN_RATE_DIVISOR;
	int64_t limit;

	if (replay->rate < MIN_RATE || replay->left < FREE_BYTES || (int64_t) replay->left <= in_time)
		return 0;
	limit = replay->rate * in_time / (int64_t) replay->left;
	if (limit < least)
		limit = least;
	return limit > MIN_RATE ? limit : MIN_RATE;
}

void
pgraft_flow_limit(PgraftFlow *flow, int64_t target_ms, int64_t now_ms)
{
	flow->rate = 0;
	for (int i = 0; target_ms > 0 && i < PGRAFT_MAX_NODES; i++)
	{
		const PgraftReplay *replay = &flow->standbys[i];
		int64_t limit;

		if (replay->node_id == 0 || now_ms - replay->seen_ms > FORGET_MS)
			continue;
		limit = limit_for(replay, target_ms);
		if (limit > 0 && (flow->rate == 0 || limit < flow->rate))
			flow->rate = limit;
	}
}

int64_t
pgraft_flow_pause(PgraftFlow *flow, uint64_t written, int64_t now_ms)
{
	const int64_t elapsed = now_ms - flow->written_ms;
	const int64_t more = (int64_t) (written - flow->written);

	flow->written = written;
	flow->written_ms = now_ms;
	if (flow->rate == 0 || elapsed > FORGET_MS)
	{
		flow->surplus = 0;
		return 0;
	}
	flow->surplus = at_most(flow->surplus + more - flow->rate * elapsed, flow->rate * SURPLUS_MS);
	if (flow->surplus < 0)
		flow->surplus = 0;
	return at_most(flow->surplus / flow->rate, MAX_PAUSE_MS);
}
