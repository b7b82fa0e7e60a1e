/*
 * timed_pause_test.c
 *	  Tests which pause of failover has a limit, and when that is reached (safety.md R49).
 */
#include "core/timed_pause.h"

#include "check.h"
#include "fixtures.h"

#define BEGUN_MS 1700000000000

static PgraftState state;
static PgraftPauseWatch watch;

static void
set_failover(uint64_t term, const char *value)
{
	PgraftEntry entry = entry_of(PGRAFT_ENTRY_CONFIG, term, 1);

	strcpy(entry.u.config.key, "failover_enabled");
	strcpy(entry.u.config.value, value);
	(void) pgraft_state_apply(&state, &entry);
}

/* Node 1 announces 45 s in term 1. */
static void
announce(int64_t at_ms)
{
	PgraftEntry entry;

	pgraft_pause_announcement(&entry, 45);
	entry.at_ms = at_ms;
	entry.term = 1;
	entry.node_id = 1;
	(void) pgraft_state_apply(&state, &entry);
}

static void
begin(uint64_t term_of_pause)
{
	pgraft_state_init(&state);
	memset(&watch, 0, sizeof watch);
	announce(BEGUN_MS);
	set_failover(term_of_pause, "false");
}

static bool
is_over_on_other(int64_t now_ms)
{
	return pgraft_pause_is_over(&watch, &state, 2, now_ms, BEGUN_MS + 3600000);
}

TEST(another_server_counts_from_when_it_saw_the_newest_pause_whatever_its_wall_clock_says)
{
	begin(1);
	CHECK(!is_over_on_other(1000));
	CHECK(!is_over_on_other(45999));
	CHECK(is_over_on_other(46000));
	announce(BEGUN_MS + 1);
	set_failover(1, "false");
	CHECK(!is_over_on_other(46000));
}

TEST(the_server_that_began_it_counts_across_its_restarts)
{
	begin(1);
	CHECK(!pgraft_pause_is_over(&watch, &state, 1, 0, BEGUN_MS + 44999));
	CHECK(pgraft_pause_is_over(&watch, &state, 1, 0, BEGUN_MS + 45000));
}

TEST(a_pause_of_the_user_has_no_limit_after_a_timed_one_or_after_half_of_one)
{
	begin(1);
	set_failover(1, "false");
	CHECK_INT(pgraft_pause_limit(&state), 0);
	begin(2);
	CHECK_INT(pgraft_pause_limit(&state), 0);
}

TEST(it_is_over_before_newer_events_displace_it)
{
	const PgraftEntry elected = entry_of(PGRAFT_ENTRY_LEADER, 2, 2);

	begin(1);
	for (int i = 0; i < PGRAFT_MAX_EVENTS / 2; i++)
		CHECK(pgraft_state_apply(&state, &elected));
	CHECK(is_over_on_other(0));
}

TEST(a_snapshot_of_version_2_keeps_the_limit)
{
	uint8_t bytes[1024];
	const char *why;
	size_t size;

	begin(1);
	size = pgraft_snapshot_encode(&state, bytes, sizeof bytes);
	CHECK_INT(bytes[4], 2);
	CHECK(pgraft_snapshot_decode(bytes, size, &state, &why));
	CHECK_INT(pgraft_pause_limit(&state), 45);
}
