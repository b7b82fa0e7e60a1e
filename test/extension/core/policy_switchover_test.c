/*
 * policy_switchover_test.c
 *	  Tests which server promotes when the old primary is elected again during a switchover (safety.md R6).
 */
#include "core/policy.h"

#include "policy_view.h"

/* Node 3 is dead.  Node 1 has transferred leadership to node 2, and self leads term. */
static PgraftView
interrupted(int32_t self, uint64_t term)
{
	PgraftView view = leader(self, term);

	after_first_promotion();
	CHECK(apply_transfer(&state, 2));
	voters[2] = (PgraftVoter){.node_id = 3};
	return view;
}

TEST(a_tie_goes_to_the_candidate_which_promotes)
{
	CHECK_DECISION(interrupted(1, 3), PGRAFT_TRANSFER, 2, 3);
	CHECK_DECISION(interrupted(2, 4), PGRAFT_COMMIT_INTENT, 2, 4);
}

TEST(R6_the_candidate_waits_for_the_report_of_the_old_primary)
{
	PgraftView view = interrupted(2, 2);

	voters[0].report.term = 1;
	CHECK_WAITS(view);
}

TEST(R6_an_old_primary_that_is_ahead_leads_again)
{
	PgraftView view = interrupted(1, 3);

	voters[0].report.end_lsn++;
	CHECK_DECISION(view, PGRAFT_COMMIT_INTENT, 1, 3);
	view = interrupted(2, 2);
	voters[0].report.end_lsn++;
	CHECK_DECISION(view, PGRAFT_TRANSFER, 1, 2);
}

TEST(a_candidate_that_cannot_be_promoted_is_passed_over)
{
	PgraftView view = interrupted(1, 3);

	voters[1].report.incomplete = true;
	CHECK_DECISION(view, PGRAFT_COMMIT_INTENT, 1, 3);
	view = interrupted(1, 3);
	voters[1].reachable = false;
	CHECK_DECISION(view, PGRAFT_COMMIT_INTENT, 1, 3);
}

TEST(a_candidate_whose_promotion_has_failed_is_passed_over)
{
	PgraftView view = interrupted(1, 3);

	CHECK(apply_intent(&state, 2, 2));
	CHECK_DECISION(view, PGRAFT_COMMIT_INTENT, 1, 3);
}

TEST(a_candidate_that_wins_no_election_is_passed_over_after_four_terms)
{
	CHECK_DECISION(interrupted(1, 5), PGRAFT_TRANSFER, 2, 5);
	CHECK_DECISION(interrupted(1, 6), PGRAFT_COMMIT_INTENT, 1, 6);
}

TEST(an_aborted_switchover_prefers_no_server)
{
	PgraftView view = interrupted(2, 2);

	CHECK(apply_transfer(&state, 1));
	CHECK_DECISION(view, PGRAFT_COMMIT_INTENT, 2, 2);
}
