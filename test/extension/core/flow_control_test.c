/*
 * flow_control_test.c
 *	  Tests how long clients pause, given the standbys' replay progress and the WAL written.
 */
#include "core/flow_control.h"

#include "check.h"

#define MB (1024 * 1024)

static PgraftFlow flow;

static void
says(int32_t node_id, int replayed, int left, int64_t time_ms)
{
	const PgraftReplayed said = {
		.replayed = (uint64_t) replayed * MB,
		.flushed = (uint64_t) (replayed + left) * MB,
		.time_ms = time_ms + 777000,
	};

	pgraft_flow_observe(&flow, node_id, &said, time_ms);
}

/* From second 10 to 11 standby node_id replays speed MB, and always has left MB to replay. */
static void
replays(int32_t node_id, int speed, int left)
{
	flow = (PgraftFlow){0};
	for (int fifth = 0; fifth <= 5; fifth++)
		says(node_id, 1000 + speed * fifth / 5, left, 10000 + fifth * 200);
}

static int64_t
limit(int64_t target_ms, int64_t now_ms)
{
	pgraft_flow_limit(&flow, target_ms, now_ms);
	return flow.rate * 1000 / MB;
}

TEST(no_client_waits_while_the_standbys_replay_in_time)
{
	replays(2, 100, 19);
	CHECK_INT(limit(200, 11000), 0);
}

TEST(clients_write_less_the_further_a_standby_is_behind_and_at_least_half_of_what_it_replays)
{
	replays(2, 100, 25);
	CHECK_INT(limit(200, 11000), 79);
	replays(2, 100, 30);
	CHECK_INT(limit(200, 11000), 66);
	replays(2, 100, 10000);
	CHECK_INT(limit(200, 11000), 49);
}

TEST(a_few_megabytes_hold_no_client_up_however_slow_the_standby_is)
{
	replays(2, 10, 3);
	CHECK_INT(limit(200, 11000), 0);
}

TEST(five_megabytes_a_second_anybody_may_write)
{
	replays(2, 6, 80);
	CHECK_INT(limit(200, 11000), 4);
	replays(2, 4, 80);
	CHECK_INT(limit(200, 11000), 0);
}

TEST(a_standby_that_says_nothing_new_is_not_taken_for_one_that_stalls)
{
	replays(2, 100, 80);
	says(2, 1100, 80, 11000);
	CHECK_INT(limit(200, 11900), 49);
}

TEST(one_whose_replay_stalls_for_a_second_would_not_get_on_by_it)
{
	replays(2, 100, 80);
	says(2, 1100, 100, 11900);
	CHECK_INT(limit(200, 11900), 49);
	says(2, 1100, 100, 12000);
	CHECK_INT(limit(200, 12000), 0);
}

TEST(one_that_was_last_seen_long_ago_does_not_count)
{
	replays(2, 100, 80);
	CHECK_INT(limit(200, 13001), 0);
}

TEST(a_target_of_0_lets_everybody_write)
{
	replays(2, 100, 80);
	CHECK_INT(limit(0, 11000), 0);
}

TEST(the_slowest_standby_counts)
{
	PgraftReplay slow;

	replays(3, 20, 80);
	slow = flow.standbys[0];
	replays(2, 100, 80);
	flow.standbys[1] = slow;
	CHECK_INT(limit(200, 11000), 9);
}

TEST(a_client_that_writes_more_than_that_waits_until_it_is_made_up_for_20_ms_at_a_time)
{
	replays(2, 100, 80);
	(void) limit(200, 11000);
	flow.rate = 50 * 1024;
	CHECK_INT(pgraft_flow_pause(&flow, 5000 * (uint64_t) MB, 11000), 0);
	CHECK_INT(pgraft_flow_pause(&flow, 5000 * (uint64_t) MB + 10 * 50 * 1024, 11010), 0);
	CHECK_INT(pgraft_flow_pause(&flow, 5000 * (uint64_t) MB + 27 * 50 * 1024, 11020), 7);
	CHECK_INT(pgraft_flow_pause(&flow, 5001 * (uint64_t) MB + 27 * 50 * 1024, 11030), 17);
	CHECK_INT(pgraft_flow_pause(&flow, 5006 * (uint64_t) MB, 11040), 20);
}

TEST(what_was_written_while_everybody_might_is_forgotten)
{
	flow = (PgraftFlow){0};
	CHECK_INT(pgraft_flow_pause(&flow, 100 * (uint64_t) MB, 11000), 0);
	CHECK_INT(pgraft_flow_pause(&flow, 900 * (uint64_t) MB, 11010), 0);
	flow.rate = 50 * 1024;
	CHECK_INT(pgraft_flow_pause(&flow, 900 * (uint64_t) MB, 11020), 0);
}
