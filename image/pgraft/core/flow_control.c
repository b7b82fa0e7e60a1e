/*
 * flow_control.c
 *	  See flow_control.h.
 */
#include "core/flow_control.h"

#include <string.h>

/* What any standby may have left: less is gone at once, and says nothing of how fast it replays. */
#define FREE_BYTES (4 * 1024 * 1024)

#define LOOK_MS	   100	/* between two measurements of a rate */
#define HELD_UP_MS 1000 /* a standby that replays nothing for so long */
#define FORGET_MS  2000 /* one that was not seen for so long */

/* However far a standby is behind, clients write half of what it replays: after it was away, that may be for long. */
#define LEAST_SHARE 2

/*
 * Five megabytes a second anybody may write.  A standby with a slow disk, or right after its start, replays many small changes more slowly than that, and
 * applications that make them do not have to wait for it.
 */
#define LEAST_RATE (5 * 1024 * 1024 / 1000)

#define LONGEST_PAUSE_MS 20

/* Clients that wrote more than they may in one moment make up for so much of it. */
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
begin_measurement(PgraftReplay *replay, const PgraftReplayed *said)
{
	replay->measured = *said;
	replay->busy = replay->left >= FREE_BYTES;
}

/* With less to do it replays what it gets, which may be next to nothing. */
static void
measure(PgraftReplay *replay, const PgraftReplayed *said)
{
	const int64_t elapsed = said->time_ms - replay->measured.time_ms;
	const int64_t bytes = (int64_t) (said->replayed - replay->measured.replayed);

	replay->busy = replay->busy && replay->left >= FREE_BYTES;
	if (elapsed < (bytes == 0 ? HELD_UP_MS : LOOK_MS))
		return;
	if (replay->busy)
		replay->rate = replay->rate == 0 || bytes == 0 ? bytes / elapsed : (replay->rate + bytes / elapsed) / 2;
	begin_measurement(replay, said);
}

void
pgraft_flow_observe(PgraftFlow *flow, int32_t node_id, const PgraftReplayed *said, int64_t now_ms)
{
	PgraftReplay *replay = replay_of(flow, node_id);
	const bool is_new = replay->node_id == 0 || now_ms - replay->seen_ms > FORGET_MS ||
						said->replayed < replay->measured.replayed || said->time_ms < replay->measured.time_ms;

	replay->node_id = node_id;
	replay->seen_ms = now_ms;
	replay->left = said->flushed > said->replayed ? said->flushed - said->replayed : 0;
	if (!is_new)
	{
		measure(replay, said);
		return;
	}
	replay->rate = 0;
	begin_measurement(replay, said);
}

/* The further behind, the less: so it catches up, and stays behind by the target where clients write all that they may. */
static int64_t
limit_for(const PgraftReplay *replay, int64_t target_ms)
{
	const int64_t in_time = replay->rate * target_ms;
	const int64_t least = replay->rate / LEAST_SHARE;
	int64_t limit;

	if (replay->rate < LEAST_RATE || replay->left < FREE_BYTES || (int64_t) replay->left <= in_time)
		return 0;
	limit = replay->rate * in_time / (int64_t) replay->left;
	if (limit < least)
		limit = least;
	return limit > LEAST_RATE ? limit : LEAST_RATE;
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
	return at_most(flow->surplus / flow->rate, LONGEST_PAUSE_MS);
}
