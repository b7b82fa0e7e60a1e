/*
 * candidacy_test.c
 *	  Tests how long a candidate waits before it campaigns again.
 */
#include "core/suspicion.h"

#include "check.h"

#define TIMEOUT 1000
#define STOOD	10000

TEST(who_does_not_stand_waits_the_whole_timeout)
{
	PgraftCandidacy c = {0};

	CHECK_INT(pgraft_candidacy_timeout(&c, TIMEOUT, STOOD), TIMEOUT);
	pgraft_candidacy_tick(&c, false, STOOD);
	CHECK_INT(pgraft_candidacy_timeout(&c, TIMEOUT, STOOD), TIMEOUT);
}

TEST(a_candidate_campaigns_again_after_a_part_of_it)
{
	PgraftCandidacy c = {0};

	pgraft_candidacy_tick(&c, true, STOOD);
	CHECK_INT(pgraft_candidacy_timeout(&c, TIMEOUT, STOOD), TIMEOUT / 4);
	CHECK_INT(pgraft_candidacy_timeout(&c, TIMEOUT, STOOD + TIMEOUT - 1), TIMEOUT / 4);
}

TEST(one_that_has_stood_for_as_long_as_the_timeout_waits_for_all_of_it)
{
	PgraftCandidacy c = {0};

	for (int64_t now = STOOD; now < STOOD + TIMEOUT; now += 10)
		pgraft_candidacy_tick(&c, true, now);
	CHECK_INT(pgraft_candidacy_timeout(&c, TIMEOUT, STOOD + TIMEOUT), TIMEOUT);
	CHECK_INT(pgraft_candidacy_timeout(&c, TIMEOUT, STOOD + 60 * TIMEOUT), TIMEOUT);
}

TEST(the_next_candidacy_begins_again)
{
	PgraftCandidacy c = {0};

	pgraft_candidacy_tick(&c, true, STOOD);
	pgraft_candidacy_tick(&c, false, STOOD + 60 * TIMEOUT);
	CHECK_INT(pgraft_candidacy_timeout(&c, TIMEOUT, STOOD + 60 * TIMEOUT), TIMEOUT);
	pgraft_candidacy_tick(&c, true, STOOD + 61 * TIMEOUT);
	CHECK_INT(pgraft_candidacy_timeout(&c, TIMEOUT, STOOD + 61 * TIMEOUT), TIMEOUT / 4);
}

TEST(a_series_ends_only_after_an_election_of_full_length)
{
	PgraftCandidacy c = {0};

	CHECK(!pgraft_candidacy_ends_series(&c, true, TIMEOUT, STOOD));
	pgraft_candidacy_tick(&c, true, STOOD);
	CHECK(!pgraft_candidacy_ends_series(&c, true, TIMEOUT, STOOD + 3 * TIMEOUT - 1));
	CHECK(pgraft_candidacy_ends_series(&c, true, TIMEOUT, STOOD + 3 * TIMEOUT));
}

TEST(only_the_first_series_of_a_candidacy_has_short_elections)
{
	PgraftCandidacy c = {0};
	const int64_t later = STOOD + 3 * TIMEOUT;

	pgraft_candidacy_tick(&c, true, STOOD);
	pgraft_candidacy_ends_series(&c, true, TIMEOUT, later);
	pgraft_candidacy_tick(&c, false, later);
	pgraft_candidacy_tick(&c, true, later);
	CHECK(!pgraft_candidacy_ends_series(&c, true, TIMEOUT, later));
	CHECK_INT(pgraft_candidacy_timeout(&c, TIMEOUT, later), TIMEOUT);
	pgraft_candidacy_ends_series(&c, false, TIMEOUT, later);
	CHECK_INT(pgraft_candidacy_timeout(&c, TIMEOUT, later), TIMEOUT / 4);
}

TEST(only_a_slow_disk_lengthens_an_election)
{
	CHECK_INT(pgraft_time_to_elect(TIMEOUT / 4, 20), TIMEOUT / 4);
	CHECK_INT(pgraft_time_to_elect(TIMEOUT / 4, 500), 3000);
}
