/*
 * hang_test.c
 *	  Tests when a server counts as hung, and what it then does (safety.md R36).
 */
#include "core/hang.h"

#include "policy_view.h"

#define LOOK_MS	   100
#define TIMEOUT_MS 10000

static PgraftHangWatch watch;
static PgraftProgressSign signs[PGRAFT_N_PARTS];
static int64_t now_ms;

static void
begin(void)
{
	memset(&watch, 0, sizeof watch);
	memset(signs, 0, sizeof signs);
	now_ms = 500000;
}

static PgraftPart
after(int64_t milliseconds, int64_t timeout_ms)
{
	PgraftPart part = PGRAFT_PART_NONE;

	for (int64_t passed = 0; passed < milliseconds; passed += LOOK_MS)
		part = pgraft_hang_update(&watch, signs, timeout_ms, now_ms += LOOK_MS);
	return part;
}

TEST(R36_each_part_hangs_after_ten_seconds_without_progress_and_until_the_next)
{
	for (PgraftPart part = PGRAFT_PART_LOG; part < PGRAFT_N_PARTS; part++)
	{
		begin();
		signs[part].awaited = true;
		CHECK_INT(after(TIMEOUT_MS, TIMEOUT_MS), PGRAFT_PART_NONE);
		CHECK_INT(after(LOOK_MS, TIMEOUT_MS), part);
		signs[part].mark++;
		CHECK_INT(after(LOOK_MS, TIMEOUT_MS), PGRAFT_PART_NONE);
	}
}

TEST(R36_an_idle_part_does_not_hang_and_its_time_begins_with_the_wait)
{
	begin();
	CHECK_INT(after(60000, TIMEOUT_MS), PGRAFT_PART_NONE);
	signs[PGRAFT_PART_DISK].awaited = true;
	CHECK_INT(after(TIMEOUT_MS, TIMEOUT_MS), PGRAFT_PART_NONE);
	signs[PGRAFT_PART_DISK].awaited = false;
	after(LOOK_MS, TIMEOUT_MS);
	signs[PGRAFT_PART_DISK].awaited = true;
	CHECK_INT(after(TIMEOUT_MS, TIMEOUT_MS), PGRAFT_PART_NONE);
}

TEST(R36_a_slow_part_does_not_hang)
{
	begin();
	signs[PGRAFT_PART_ROLE_WORKER].awaited = true;
	for (int tick = 0; tick < 20; tick++, signs[PGRAFT_PART_ROLE_WORKER].mark++)
		CHECK_INT(after(9000, TIMEOUT_MS), PGRAFT_PART_NONE);
}

TEST(R36_the_time_for_which_the_whole_machine_stood_still_does_not_count)
{
	begin();
	signs[PGRAFT_PART_ROLE_WORKER].awaited = true;
	after(1000, TIMEOUT_MS);
	now_ms += 3600000;
	CHECK_INT(after(5000, TIMEOUT_MS), PGRAFT_PART_NONE);
}

TEST(R36_a_longer_timeout_does_not_end_a_hang)
{
	begin();
	signs[PGRAFT_PART_POSTMASTER].awaited = true;
	CHECK_INT(after(11000, TIMEOUT_MS), PGRAFT_PART_POSTMASTER);
	CHECK_INT(after(LOOK_MS, 2 * TIMEOUT_MS), PGRAFT_PART_POSTMASTER);
}

TEST(R36_the_cause_is_the_disk_for_which_the_role_worker_waits_but_not_a_short_write)
{
	begin();
	signs[PGRAFT_PART_ROLE_WORKER].awaited = true;
	after(1000, TIMEOUT_MS);
	signs[PGRAFT_PART_DISK].awaited = true;
	CHECK_INT(after(9500, TIMEOUT_MS), PGRAFT_PART_DISK);
	signs[PGRAFT_PART_DISK].mark++;
	CHECK_INT(after(1000, TIMEOUT_MS), PGRAFT_PART_ROLE_WORKER);
}

TEST(R36_each_leader_that_gives_up_doubles_the_timeout_until_one_is_promoted)
{
	after_first_promotion();
	give_up(1, 1);
	CHECK_INT(pgraft_hang_timeout(&state, 2, 6000), 10000);
	give_up(2, 2);
	give_up(2, 2);
	CHECK_INT(pgraft_hang_timeout(&state, 2, 6000), 10000);
	CHECK_INT(pgraft_hang_timeout(&state, 3, 6000), 20000);
	give_up(3, 3);
	CHECK_INT(pgraft_hang_timeout(&state, 4, 6000), 40000);
	CHECK(apply_promotion(&state, 4, 1, 3));
	CHECK_INT(pgraft_hang_timeout(&state, 4, 6000), 10000);
}

TEST(R36_the_timeout_is_never_shorter_than_that_of_a_stalled_leader)
{
	after_first_promotion();
	CHECK_INT(pgraft_hang_timeout(&state, 2, 96000), 96000);
}

TEST(R36_clients_are_kept_away_unless_only_the_role_worker_hangs_and_holds_nothing)
{
	CHECK(!pgraft_hang_blocks_clients(PGRAFT_PART_NONE, true));
	CHECK(!pgraft_hang_blocks_clients(PGRAFT_PART_ROLE_WORKER, false));
	CHECK(pgraft_hang_blocks_clients(PGRAFT_PART_ROLE_WORKER, true));
	CHECK(pgraft_hang_blocks_clients(PGRAFT_PART_POSTMASTER, false));
}

TEST(R36_every_cause_fits_an_event)
{
	for (PgraftPart part = PGRAFT_PART_LOG; part < PGRAFT_N_PARTS; part++)
		CHECK(strstr(pgraft_hang_cause(part), "hangs") != NULL && strlen(pgraft_hang_cause(part)) < PGRAFT_DETAIL_SIZE);
}

static PgraftHangView
hung_primary(void)
{
	after_first_promotion();
	return (PgraftHangView){.part = PGRAFT_PART_ROLE_WORKER,
							.leader = true,
							.current_term = 1,
							.promoting_term = 1,
							.candidate = 2,
							.state = &state};
}

TEST(R36_a_leader_gives_up_only_while_it_hangs)
{
	PgraftHangView view = hung_primary();

	CHECK_INT(pgraft_hang_decide(&view), PGRAFT_HANG_GIVE_UP);
	view.promoting_term = 0;
	CHECK_INT(pgraft_hang_decide(&view), PGRAFT_HANG_GIVE_UP);
	view.part = PGRAFT_PART_NONE;
	CHECK_INT(pgraft_hang_decide(&view), PGRAFT_HANG_STAY);
}

TEST(R36_it_stays_without_a_sound_server_while_failover_is_paused_and_before_the_first_promotion)
{
	PgraftHangView view = hung_primary();

	view.candidate = 0;
	CHECK_INT(pgraft_hang_decide(&view), PGRAFT_HANG_STAY);
	view = hung_primary();
	state.failover_enabled = false;
	CHECK_INT(pgraft_hang_decide(&view), PGRAFT_HANG_STAY);
	pgraft_state_init(&state);
	CHECK_INT(pgraft_hang_decide(&view), PGRAFT_HANG_STAY);
}

TEST(R36_an_elected_standby_gives_up_also_while_failover_is_paused)
{
	PgraftHangView view = hung_primary();

	state.failover_enabled = false;
	view.promoting_term = 0;
	CHECK_INT(pgraft_hang_decide(&view), PGRAFT_HANG_GIVE_UP);
}

TEST(R36_a_deposed_primary_stops_also_if_it_is_elected_again_and_a_standby_does_not)
{
	PgraftHangView view = hung_primary();

	view.leader = false;
	CHECK_INT(pgraft_hang_decide(&view), PGRAFT_HANG_STOP);
	view.leader = true;
	view.current_term = 3;
	CHECK_INT(pgraft_hang_decide(&view), PGRAFT_HANG_STOP);
	view.leader = false;
	view.promoting_term = 0;
	CHECK_INT(pgraft_hang_decide(&view), PGRAFT_HANG_STAY);
}

TEST(R36_a_role_worker_that_hangs_in_a_switchover_stops_the_server_if_none_can_take_over)
{
	PgraftHangView view = hung_primary();

	view.holds_commits = true;
	CHECK_INT(pgraft_hang_decide(&view), PGRAFT_HANG_GIVE_UP);
	state.failover_enabled = false;
	CHECK_INT(pgraft_hang_decide(&view), PGRAFT_HANG_STOP);
	view.part = PGRAFT_PART_POSTMASTER;
	CHECK_INT(pgraft_hang_decide(&view), PGRAFT_HANG_STAY);
}
