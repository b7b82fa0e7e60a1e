/*
 * majority_test.c
 *	  How far a majority of the voters has got (R13, R28).
 */
#include "core/majority.h"

#include "check.h"

TEST(more_than_half_have_to_reach_a_position)
{
	const uint64_t positions[] = {50, 10, 40, 20, 30};

	CHECK_INT(pgraft_reached_by_majority(positions, 1), 50);
	CHECK_INT(pgraft_reached_by_majority(positions, 2), 10);
	CHECK_INT(pgraft_reached_by_majority(positions, 3), 40);
	CHECK_INT(pgraft_reached_by_majority(positions, 4), 20);
	CHECK_INT(pgraft_reached_by_majority(positions, 5), 30);
}

TEST(without_voters_or_without_their_positions_nothing_is_reached)
{
	const uint64_t positions[] = {50, 0, 0};

	CHECK_INT(pgraft_reached_by_majority(positions, 0), 0);
	CHECK_INT(pgraft_reached_by_majority(positions, 3), 0);
}
