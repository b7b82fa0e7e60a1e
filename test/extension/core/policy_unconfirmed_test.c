/*
 * policy_unconfirmed_test.c
 *	  Tests when a primary that gets no commit confirmed passes leadership on (R28).
 */
#include "check.h"
#include "core/policy.h"

#include "policy_view.h"

#define PATIENCE_MS		  10000
#define FIRST_PATIENCE_MS 60000
#define LONG_PATIENCE_MS  600000

static PgraftView
unconfirmed(int32_t self, uint64_t term, int64_t ms)
{
	PgraftView view = promoting(leader(self, term), term, false);

	view.confirmations = (PgraftConfirmations){.missing_ms = ms, .any = true};
	return view;
}

static PgraftView
never_confirmed(int32_t self, uint64_t term, int64_t ms)
{
	PgraftView view = unconfirmed(self, term, ms);

	view.confirmations.any = false;
	return view;
}

static void
give_up_for(int32_t from, uint64_t term, int32_t to)
{
	give_up(from, term);
	CHECK(apply_promotion(&state, term + 1, to, (uint32_t) term + 2));
}

TEST(R28_a_primary_without_confirmations_gives_up)
{
	after_first_promotion();
	CHECK_DECISION(unconfirmed(1, 1, PATIENCE_MS - 1), PGRAFT_SERVE, 1, 1);
	CHECK_DECISION(unconfirmed(1, 1, PATIENCE_MS), PGRAFT_GIVE_UP, 2, 1);
}

TEST(R28_it_stays_unless_the_sound_standbys_are_a_majority)
{
	bool *const flaws[] = {&voters[2].report.wants_rejoin, &voters[2].report.low_on_disk, &voters[2].report.incomplete};
	PgraftView view;

	after_first_promotion();
	for (size_t i = 0; i < sizeof flaws / sizeof *flaws; i++)
	{
		view = unconfirmed(1, 1, LONG_PATIENCE_MS);
		*flaws[i] = true;
		CHECK_DECISION(view, PGRAFT_SERVE, 1, 1);
	}
	view = unconfirmed(1, 1, LONG_PATIENCE_MS);
	voters[2].reachable = false;
	CHECK_DECISION(view, PGRAFT_SERVE, 1, 1);
}

TEST(R28_a_standby_that_was_incomplete_and_has_streamed_since_is_sound)
{
	PgraftView view = unconfirmed(1, 1, PATIENCE_MS);

	after_first_promotion();
	voters[2].report.incomplete = true;
	view.confirmations.streamed[3] = true;
	CHECK_DECISION(view, PGRAFT_GIVE_UP, 2, 1);
}

TEST(R28_each_voter_is_tried_once_and_then_the_last_one_waits_long)
{
	after_first_promotion();
	give_up_for(1, 1, 2);
	CHECK_DECISION(never_confirmed(2, 2, FIRST_PATIENCE_MS - 1), PGRAFT_SERVE, 2, 2);
	CHECK_DECISION(never_confirmed(2, 2, FIRST_PATIENCE_MS), PGRAFT_GIVE_UP, 3, 2);
	give_up_for(2, 2, 3);
	CHECK_DECISION(never_confirmed(3, 3, LONG_PATIENCE_MS - 1), PGRAFT_SERVE, 3, 3);
	CHECK_DECISION(never_confirmed(3, 3, LONG_PATIENCE_MS), PGRAFT_GIVE_UP, 1, 3);
}

TEST(R28_a_primary_that_has_had_confirmations_does_not_wait_long_for_its_predecessors_sake)
{
	PgraftView view = unconfirmed(3, 3, PATIENCE_MS);

	after_first_promotion();
	give_up_for(1, 1, 2);
	give_up_for(2, 2, 3);
	CHECK_DECISION(view, PGRAFT_GIVE_UP, 1, 3);
}

TEST(R28_it_stays_while_failover_is_paused)
{
	after_first_promotion();
	CHECK(apply_config(&state, "failover_enabled", "false"));
	CHECK_DECISION(unconfirmed(1, 1, LONG_PATIENCE_MS), PGRAFT_SERVE, 1, 1);
}
