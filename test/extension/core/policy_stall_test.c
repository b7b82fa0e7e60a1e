/*
 * policy_stall_test.c
 *	  Tests how a stall is measured, and when a stalled leader gives up (R25).
 */
#include "check.h"
#include "core/policy.h"

#include "policy_view.h"

#define PATIENCE_MS 3000

static PgraftView
stalled(PgraftView view, int64_t ms)
{
	view.stalled_ms = ms;
	return view;
}

/* Node 2 was elected in term 2, and was asked to promote. */
static PgraftView
awaiting_promotion(void)
{
	after_first_promotion();
	CHECK(apply_intent(&state, 2, 2));
	return promoting(leader(2, 2), 2, true);
}

TEST(R25_a_promotion_that_makes_no_progress_gives_up_for_another_server)
{
	CHECK_DECISION(stalled(awaiting_promotion(), PATIENCE_MS - 1), PGRAFT_AWAIT_PROMOTION, 2, 2);
	CHECK_DECISION(stalled(awaiting_promotion(), PATIENCE_MS), PGRAFT_GIVE_UP, 1, 2);
}

TEST(R25_a_slow_disk_gets_the_time_for_its_syncs_and_no_more)
{
	PgraftView view = awaiting_promotion();

	view.sync_ms = 500;
	CHECK_DECISION(stalled(view, 19999), PGRAFT_AWAIT_PROMOTION, 2, 2);
	CHECK_DECISION(stalled(view, 20000), PGRAFT_GIVE_UP, 1, 2);
	view.sync_ms = 50;
	CHECK_DECISION(stalled(view, PATIENCE_MS), PGRAFT_GIVE_UP, 1, 2);
}

TEST(R25_whatever_step_a_leader_is_stuck_in_it_gives_up)
{
	PgraftView view;

	after_first_promotion();
	view = leader(2, 2);
	view.frozen_term = 1;
	voters[1].report.term = 0;
	CHECK_DECISION(stalled(view, PATIENCE_MS), PGRAFT_GIVE_UP, 1, 2);
	CHECK_DECISION(stalled(leader(2, 2), PATIENCE_MS), PGRAFT_GIVE_UP, 1, 2);
	CHECK(apply_intent(&state, 2, 2));
	CHECK_DECISION(stalled(leader(2, 2), PATIENCE_MS), PGRAFT_GIVE_UP, 1, 2);
	CHECK_DECISION(stalled(promoting(leader(2, 2), 2, false), PATIENCE_MS), PGRAFT_GIVE_UP, 1, 2);
	after_first_promotion();
	CHECK(apply_promotion(&state, 2, 2, 3));
	CHECK_DECISION(stalled(promoting(leader(2, 2), 2, false), PATIENCE_MS), PGRAFT_GIVE_UP, 1, 2);
}

TEST(R25_once_another_server_leads_the_one_that_gave_up_is_fenced)
{
	PgraftView view = stalled(awaiting_promotion(), PATIENCE_MS);

	view.leader = false;
	CHECK_DECISION(view, PGRAFT_FENCE, 2, 2);
}

TEST(a_leader_gives_up_for_a_reachable_server_rather_for_one_with_complete_data)
{
	PgraftView view = stalled(awaiting_promotion(), PATIENCE_MS);

	voters[0].report.incomplete = true;
	voters[0].report.end_lsn = 0x6000;
	CHECK_DECISION(view, PGRAFT_GIVE_UP, 3, 2);
	voters[2].reachable = false;
	CHECK_DECISION(view, PGRAFT_GIVE_UP, 1, 2);
	voters[0].report.term = 1;
	CHECK_DECISION(view, PGRAFT_AWAIT_PROMOTION, 2, 2);
}

TEST(a_leader_that_waits_for_the_reports_of_others_goes_on_waiting)
{
	PgraftView view = leader(2, 2);

	after_first_promotion();
	voters[0].report.term = 0;
	voters[2].report.incomplete = true;
	voters[2].report.end_lsn = 0x6000;
	CHECK_WAITS(stalled(view, 10 * PATIENCE_MS));
}

TEST(of_two_servers_the_one_with_more_data_is_chosen)
{
	PgraftView view = stalled(awaiting_promotion(), PATIENCE_MS);

	voters[2].report.end_lsn = 0x5008;
	CHECK_DECISION(view, PGRAFT_GIVE_UP, 3, 2);
}

TEST(the_patience_doubles_with_each_promotion_that_came_to_nothing)
{
	after_first_promotion();
	CHECK(apply_intent(&state, 2, 2));
	CHECK(apply_intent(&state, 3, 3));
	CHECK(apply_intent(&state, 4, 1));
	CHECK_DECISION(stalled(promoting(leader(1, 4), 4, true), 4 * PATIENCE_MS - 1), PGRAFT_AWAIT_PROMOTION, 1, 4);
	CHECK_DECISION(stalled(promoting(leader(1, 4), 4, true), 4 * PATIENCE_MS), PGRAFT_GIVE_UP, 2, 4);
}

TEST(a_promotion_that_was_recorded_and_given_up_came_to_nothing_too)
{
	after_first_promotion();
	CHECK(apply_promotion(&state, 2, 2, 3));
	give_up(2, 2);
	CHECK(apply_promotion(&state, 3, 3, 4));
	CHECK_DECISION(stalled(promoting(leader(3, 3), 3, false), 2 * PATIENCE_MS - 1), PGRAFT_SERVE, 3, 3);
	CHECK_DECISION(stalled(promoting(leader(3, 3), 3, false), 2 * PATIENCE_MS), PGRAFT_GIVE_UP, 1, 3);
	CHECK(apply_promotion(&state, 4, 1, 5));
	CHECK_DECISION(stalled(promoting(leader(1, 4), 4, false), PATIENCE_MS), PGRAFT_GIVE_UP, 2, 4);
}

TEST(a_promotion_step_of_an_hour_gets_its_time_in_the_end)
{
	const int64_t hour_ms = 3600 * 1000;
	uint64_t term = 2;

	after_first_promotion();
	for (int64_t timeout_ms = PATIENCE_MS; timeout_ms <= hour_ms; timeout_ms *= 2, term++)
	{
		CHECK(apply_intent(&state, term, 2));
		CHECK_DECISION(stalled(promoting(leader(2, term), term, true), timeout_ms), PGRAFT_GIVE_UP, 1, term);
		give_up(2, term);
		CHECK_DECISION(stalled(promoting(leader(2, term), term, true), timeout_ms), PGRAFT_GIVE_UP, 1, term);
	}
	CHECK(apply_intent(&state, term, 2));
	CHECK_DECISION(stalled(promoting(leader(2, term), term, true), hour_ms), PGRAFT_AWAIT_PROMOTION, 2, term);

	/* Once promoted, a primary whose disk hangs does not wait that long. */
	CHECK(apply_record(&state, (PgraftPromotion[]){history_entry(term, 2, 3, 2, 0x5000)}, 1));
	CHECK_DECISION(stalled(promoting(leader(2, term), term, false), 16 * PATIENCE_MS), PGRAFT_GIVE_UP, 1, term);
}

TEST(the_timeout_does_not_overflow)
{
	after_first_promotion();
	for (uint64_t term = 2; term < 100; term++)
	{
		CHECK(apply_intent(&state, term, 2));
		give_up(2, term);
	}
	CHECK_DECISION(stalled(leader(2, 100), INT32_MAX), PGRAFT_COMMIT_INTENT, 2, 100);
}

TEST(any_voter_is_promoted_after_more_failed_promotions_than_the_state_keeps)
{
	const uint64_t term = PGRAFT_MAX_PROMOTIONS + 2;

	after_first_promotion();
	for (uint64_t failed = 2; failed < term; failed++)
		CHECK(apply_intent(&state, failed, 2));
	CHECK(pgraft_may_campaign(&state, 2, 1));
	CHECK_DECISION(leader(2, term), PGRAFT_COMMIT_INTENT, 2, term);
}

TEST(promotions_that_crashed_raise_the_timeout_to_48_seconds_at_most)
{
	after_first_promotion();
	for (uint64_t term = 2; term < 40; term++)
		CHECK(apply_intent(&state, term, 2));
	CHECK_DECISION(stalled(promoting(leader(2, 39), 39, true), 16 * PATIENCE_MS), PGRAFT_GIVE_UP, 1, 39);
}

TEST(no_server_gives_up_while_failover_is_paused_or_before_the_first_promotion)
{
	PgraftView view = stalled(awaiting_promotion(), 10 * PATIENCE_MS);

	CHECK(apply_config(&state, "failover_enabled", "false"));
	CHECK_DECISION(view, PGRAFT_AWAIT_PROMOTION, 2, 2);
	pgraft_state_init(&state);
	CHECK(apply_intent(&state, 1, 1));
	CHECK_DECISION(stalled(promoting(leader(1, 1), 1, true), 10 * PATIENCE_MS), PGRAFT_AWAIT_PROMOTION, 1, 1);
}

TEST(a_leader_that_stalls_is_timed_from_when_it_moved_last)
{
	PgraftStall stall = {0};

	CHECK_INT(pgraft_stall_update(&stall, 2, 1, 0x5000, 10000), 0);
	CHECK_INT(pgraft_stall_update(&stall, 2, 1, 0x5000, 12000), 2000);
	CHECK_INT(pgraft_stall_update(&stall, 2, 1, 0x5000, 13500), 3500);
}

TEST(another_term_another_step_or_another_position_is_a_move)
{
	PgraftStall stall = {0};

	(void) pgraft_stall_update(&stall, 2, 1, 0x5000, 10000);
	CHECK_INT(pgraft_stall_update(&stall, 2, 1, 0x5008, 12000), 0);
	CHECK_INT(pgraft_stall_update(&stall, 2, 3, 0x5008, 13000), 0);
	CHECK_INT(pgraft_stall_update(&stall, 4, 3, 0x5008, 14000), 0);
	CHECK_INT(pgraft_stall_update(&stall, 4, 3, 0x5008, 15000), 1000);
}

TEST(a_server_that_does_not_lead_or_accepts_commits_never_stalls)
{
	PgraftStall stall = {0};

	CHECK_INT(pgraft_stall_update(&stall, 0, 1, 0x5000, 10000), 0);
	CHECK_INT(pgraft_stall_update(&stall, 0, 1, 0x5000, 20000), 0);
	CHECK_INT(pgraft_stall_update(&stall, 2, 1, 0x5000, 30000), 0);
}
