/*
 * consumers_test.c
 *	  What consumers of logical slots may read, and when a slot is lost (R34, R35).
 */
#include "core/consumers.h"

#include "check.h"

TEST(consumers_read_as_far_as_a_majority_has_confirmed)
{
	CHECK_INT(pgraft_release_position(0, 100, 100), 100);
	CHECK_INT(pgraft_release_position(100, 150, 100), 150);
}

TEST(nothing_is_released_before_a_majority_has_the_promotion)
{
	CHECK_INT(pgraft_release_position(0, 0, 100), 0);
	CHECK_INT(pgraft_release_position(0, 99, 100), 0);
}

TEST(nothing_more_is_released_before_a_majority_has_the_record_of_a_new_slot)
{
	CHECK_INT(pgraft_release_position(150, 199, 200), 150);
}

TEST(the_position_stays_when_a_single_server_gets_a_standby_that_is_behind)
{
	CHECK_INT(pgraft_release_position(150, 120, 100), 150);
}

TEST(a_slot_that_a_new_primary_lacks_is_lost)
{
	CHECK_TEXT(pgraft_loss_reason(pgraft_slot_fate(PGRAFT_SLOT_ABSENT, true, false)), "not_synchronized");
	CHECK_TEXT(pgraft_loss_reason(pgraft_slot_fate(PGRAFT_SLOT_ABSENT, false, false)), "no_failover");
}

TEST(an_invalidated_slot_is_lost_at_any_time)
{
	CHECK_TEXT(pgraft_loss_reason(pgraft_slot_fate(PGRAFT_SLOT_INVALIDATED, true, false)), "invalidated");
	CHECK_TEXT(pgraft_loss_reason(pgraft_slot_fate(PGRAFT_SLOT_INVALIDATED, false, true)), "invalidated");
}

TEST(a_slot_that_survives_or_is_dropped_on_its_primary_is_not_lost)
{
	CHECK_INT(pgraft_slot_fate(PGRAFT_SLOT_VALID, true, false), PGRAFT_FATE_KEPT);
	CHECK_INT(pgraft_slot_fate(PGRAFT_SLOT_VALID, false, false), PGRAFT_FATE_KEPT);
	CHECK_INT(pgraft_slot_fate(PGRAFT_SLOT_ABSENT, true, true), PGRAFT_FATE_DROPPED);
	CHECK(pgraft_loss_reason(PGRAFT_FATE_KEPT) == NULL);
	CHECK(pgraft_loss_reason(PGRAFT_FATE_DROPPED) == NULL);
}

TEST(running_transactions_are_logged_every_two_seconds_until_the_primary_is_idle_for_a_minute)
{
	CHECK(!pgraft_snapshot_is_due(1999, 0));
	CHECK(pgraft_snapshot_is_due(2000, 59999));
	CHECK(!pgraft_snapshot_is_due(2000, 60000));
}
