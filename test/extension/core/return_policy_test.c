/*
 * return_policy_test.c
 *	  Tests when a primary hands leadership back to a preferred server (safety.md R43).
 */
#include "core/return_policy.h"

#include "core/request_checks.h"

#include "policy_view.h"

static PgraftView view;
static PgraftReturnFacts facts;
static PgraftReturnWatch watch;

static PgraftReturn
after(int64_t ms)
{
	facts.now_ms += ms;
	return pgraft_decide_return(&view, &facts, &watch);
}

/* Node 1 is the primary, and has just seen the others stream.  All links work. */
static void
prefer(const char *ids)
{
	after_first_promotion();
	CHECK(apply_config(&state, "preferred_primary", ids));
	view = promoting(leader(1, 1), 1, false);
	for (int32_t id = 1; id <= 3; id++)
	{
		picture.rows[id] = (PgraftReachRow){.known = true};
		memset(picture.rows[id].reaches, PGRAFT_REACH_YES, sizeof picture.rows[id].reaches);
	}
	facts = (PgraftReturnFacts){.now_ms = 1};
	watch = (PgraftReturnWatch){0};
	(void) after(0);
}

TEST(only_a_server_that_is_not_preferred_owes_a_return)
{
	prefer("2,3");
	CHECK(pgraft_owes_return(&state, 1));
	CHECK(!pgraft_owes_return(&state, 3));
	prefer("");
	CHECK(!pgraft_owes_return(&state, 1));
}

TEST(the_return_is_due_once_after_a_minute)
{
	PgraftReturn due;

	prefer("3");
	CHECK_INT(after(59999).left_ms, 1);
	due = after(1);
	CHECK_INT(due.state, PGRAFT_RETURN_DUE);
	CHECK_INT(due.node_id, 3);
	CHECK_INT(after(0).left_ms, 60000);
}

static void
check_minute_begins_again(bool *fault, bool value)
{
	(void) after(59000);
	*fault = value;
	CHECK_INT(after(1000).state, PGRAFT_RETURN_UNSOUND);
	*fault = !value;
	CHECK_INT(after(1000).left_ms, 60000);
}

TEST(any_fault_of_the_candidate_begins_its_minute_again)
{
	prefer("3");
	check_minute_begins_again(&voters[2].reachable, false);
	check_minute_begins_again(&voters[2].report.low_on_disk, true);
	check_minute_begins_again(&voters[2].report.wants_rejoin, true);
	check_minute_begins_again(&voters[2].report.incomplete, true);
	check_minute_begins_again(&picture.rows[3].hung, true);
	facts.replay_lag[3] = -1;
	CHECK_INT(after(60000).state, PGRAFT_RETURN_UNSOUND);
	facts.replay_lag[3] = 0;
	voters[2].report.term = 0;
	CHECK_INT(after(60000).state, PGRAFT_RETURN_UNSOUND);
}

TEST(a_preferred_server_that_is_no_voter_is_no_candidate)
{
	prefer("4");
	CHECK_INT(after(60000).state, PGRAFT_RETURN_UNSOUND);
}

TEST(the_standbys_must_be_a_majority_without_the_primary)
{
	prefer("3");
	facts.replay_lag[2] = -1;
	CHECK_INT(after(60000).state, PGRAFT_RETURN_NO_MAJORITY);
	facts.replay_lag[2] = 0;
	picture.rows[2].reaches[PGRAFT_PORT_POSTGRES][3] = PGRAFT_REACH_NO;
	CHECK_INT(after(1).state, PGRAFT_RETURN_NO_MAJORITY);
	picture.rows[2].reaches[PGRAFT_PORT_POSTGRES][3] = PGRAFT_REACH_YES;
	CHECK_INT(after(1).state, PGRAFT_RETURN_DUE);
}

TEST(of_two_servers_none_gets_leadership_back)
{
	prefer("2");
	view.n_voters = 2;
	CHECK_INT(after(60000).state, PGRAFT_RETURN_NO_MAJORITY);
}

TEST(the_candidate_must_have_little_to_replay_and_the_slots_of_the_primary)
{
	prefer("3");
	facts.replay_lag[3] = PGRAFT_MAX_TRANSFER_LAG + 1;
	facts.slots = 7;
	CHECK_INT(after(60000).state, PGRAFT_RETURN_LAGS);
	facts.replay_lag[3] = PGRAFT_MAX_TRANSFER_LAG;
	CHECK_INT(after(1).state, PGRAFT_RETURN_LACKS_SLOTS);
	voters[2].report.slots = 7;
	CHECK_INT(after(1).state, PGRAFT_RETURN_DUE);
}

TEST(the_return_rests_after_a_manual_switchover_in_a_pause_and_in_an_operation)
{
	prefer("3");
	state.preference.rests = true;
	state.failover_enabled = false;
	facts.operation = true;
	CHECK_INT(after(60000).state, PGRAFT_RETURN_RESTS);
	state.preference.rests = false;
	CHECK_INT(after(1).state, PGRAFT_RETURN_PAUSED);
	state.failover_enabled = true;
	CHECK_INT(after(1).state, PGRAFT_RETURN_OPERATION);
	facts.operation = false;
	CHECK_INT(after(1).state, PGRAFT_RETURN_DUE);
}

TEST(each_counted_return_doubles_the_wait)
{
	prefer("3");
	state.preference.returns = 2;
	CHECK_INT(after(0).left_ms, 240000);
	state.preference.returns = PGRAFT_MOST_RETURNS;
	CHECK_INT(after(0).left_ms, 64 * 60000);
}

TEST(of_a_zone_the_server_that_is_ready_first_takes_over)
{
	prefer("2,3");
	voters[1].reachable = false;
	(void) after(10000);
	voters[1].reachable = true;
	CHECK_INT(after(10000).node_id, 3);
	CHECK_INT(after(40000).state, PGRAFT_RETURN_DUE);

	prefer("2,3");
	facts.slots = voters[2].report.slots = 7;
	CHECK_INT(after(60000).node_id, 3);
}
