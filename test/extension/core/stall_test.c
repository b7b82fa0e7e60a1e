/*
 * stall_test.c
 *	  What was seen, and when -> for how long nothing has moved.
 */
#include "core/policy.h"

#include "check.h"

TEST(a_leader_that_stands_still_is_timed_from_when_it_moved_last)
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

TEST(a_server_that_does_not_lead_or_accepts_commits_never_stands_still)
{
	PgraftStall stall = {0};

	CHECK_INT(pgraft_stall_update(&stall, 0, 1, 0x5000, 10000), 0);
	CHECK_INT(pgraft_stall_update(&stall, 0, 1, 0x5000, 20000), 0);
	CHECK_INT(pgraft_stall_update(&stall, 2, 1, 0x5000, 30000), 0);
}
