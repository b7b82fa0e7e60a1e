/*
 * policy_rejoin_test.c
 *	  Tests which server may stop to have its data rewound or cloned.
 */
#include "core/policy.h"

#include "check.h"
#include "fixtures.h"

static PgraftVoter voters[3];

static int32_t
grant(int n_voters, int32_t self, int32_t current)
{
	return pgraft_grant_rejoin(voters, n_voters, NULL, 0, self, current, false);
}

static void
three_reachable(void)
{
	memset(voters, 0, sizeof(voters));
	for (int i = 0; i < 3; i++)
		voters[i] = (PgraftVoter){.node_id = i + 1, .reachable = true};
}

static void
give_up_data(PgraftVoter *server)
{
	server->report.wants_rejoin = server->report.incomplete = true;
}

TEST(one_server_at_a_time_may_stop_to_rejoin)
{
	three_reachable();
	CHECK_INT(grant(3, 1, 0), 0);
	voters[1].report.wants_rejoin = voters[2].report.wants_rejoin = true;
	CHECK_INT(grant(3, 1, 0), 2);
	CHECK_INT(grant(3, 1, 3), 3);
	give_up_data(&voters[1]); /* it has stopped, and votes */
	CHECK_INT(grant(3, 1, 2), 2);
	CHECK_INT(grant(3, 1, 0), 2);		   /* a new primary agrees */
	voters[1].report.wants_rejoin = false; /* and is back */
	CHECK_INT(grant(3, 1, 2), 3);
}

TEST(a_server_may_stop_to_rejoin_though_the_others_are_no_majority)
{
	three_reachable();
	voters[1].report.wants_rejoin = true;
	voters[2].reachable = false;
	CHECK_INT(grant(3, 1, 0), 2);
	CHECK_INT(grant(2, 1, 0), 2);
}

TEST(no_server_waits_for_long_when_no_commit_can_be_confirmed_without_it)
{
	three_reachable();
	give_up_data(&voters[1]);
	voters[2].report.wants_rejoin = true;
	CHECK_INT(pgraft_grant_rejoin(voters, 3, NULL, 0, 1, 2, false), 2);
	CHECK_INT(pgraft_grant_rejoin(voters, 3, NULL, 0, 1, 2, true), 3);
	give_up_data(&voters[2]);
	CHECK_INT(pgraft_grant_rejoin(voters, 3, NULL, 0, 1, 3, true), 2);
}

TEST(a_server_that_cannot_be_reached_keeps_no_server_waiting)
{
	three_reachable();
	give_up_data(&voters[1]);
	voters[1].reachable = false;
	voters[2].report.wants_rejoin = true;
	CHECK_INT(grant(3, 1, 2), 3);
}

TEST(a_primary_never_lets_itself)
{
	three_reachable();
	voters[0].report.wants_rejoin = true;
	CHECK_INT(grant(3, 1, 0), 0);
}

TEST(a_learner_waits_only_for_who_is_about_to_stop)
{
	PgraftVoter learners[] = {{.node_id = 4, .reachable = true}, {.node_id = 5, .reachable = true}};

	three_reachable();
	CHECK_INT(pgraft_grant_rejoin(voters, 3, learners, 2, 1, 0, false), 0);
	learners[0].report.wants_rejoin = learners[1].report.wants_rejoin = true;
	CHECK_INT(pgraft_grant_rejoin(voters, 1, learners, 2, 1, 0, false), 4);
	CHECK_INT(pgraft_grant_rejoin(voters, 1, learners, 2, 1, 5, false), 5);
	voters[1].report.wants_rejoin = true;
	CHECK_INT(pgraft_grant_rejoin(voters, 3, learners, 2, 1, 0, false), 4);
	CHECK_INT(pgraft_grant_rejoin(voters, 3, learners, 2, 1, 2, false),
			  2); /* it is about to stop, so the others wait */
	give_up_data(&voters[1]);
	CHECK_INT(pgraft_grant_rejoin(voters, 3, learners, 2, 1, 2, false), 4);
}

TEST(a_learner_that_is_at_it_keeps_no_voter_waiting)
{
	PgraftVoter learners[] = {{.node_id = 4, .reachable = true}};

	three_reachable();
	give_up_data(&learners[0]);
	CHECK_INT(pgraft_grant_rejoin(voters, 3, learners, 1, 1, 4, false), 4);
	voters[1].report.wants_rejoin = true;
	CHECK_INT(pgraft_grant_rejoin(voters, 3, learners, 1, 1, 4, false), 2);
}
