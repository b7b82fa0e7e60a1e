/*
 * standstill_test.c
 *	  Tests which standstills of a standby are noticed, and which of them ask for a clone.
 */
#include "core/standstill.h"

#include "check.h"

#define MINUTE 60

typedef void (*Second)(PgraftStandbyFacts *facts, int second);

static const PgraftStandbyFacts behind = {.primary = 900, .received = 500, .replayed = 500};

static PgraftStandstill
after(int seconds, PgraftStandbyFacts facts, Second happens)
{
	PgraftStandstillWatch watch = {0};
	PgraftStandstill found = PGRAFT_STANDSTILL_NONE;

	for (int second = 0; second <= seconds; second++)
	{
		happens(&facts, second);
		found = pgraft_standstill_update(&watch, &facts, 1000 + second * 1000);
	}
	return found;
}

static void
nothing(PgraftStandbyFacts *facts, int second)
{
	(void) facts;
	(void) second;
}

static void
replay_ends_streams(PgraftStandbyFacts *facts, int second)
{
	facts->requested = second;
}

static void
connections_time_out(PgraftStandbyFacts *facts, int second)
{
	facts->requested = second / 3;
	facts->failures = (uint32_t) (second + 1) / 3;
}

static void
primary_lacks_wal(PgraftStandbyFacts *facts, int second)
{
	facts->requested = second;
	facts->failures = (uint32_t) second;
	facts->wal_missing = true;
}

static void
receives(PgraftStandbyFacts *facts, int second)
{
	facts->received += second % 50 == 0;
}

static void
replays(PgraftStandbyFacts *facts, int second)
{
	primary_lacks_wal(facts, second);
	facts->replayed += second % 50 == 0;
}

static void
hangs_after_rejections(PgraftStandbyFacts *facts, int second)
{
	facts->requested = second < 10 ? second : 10;
}

static void
changes_timelines(PgraftStandbyFacts *facts, int second)
{
	primary_lacks_wal(facts, second);
	facts->received = second % 2 == 0 ? 500 : 400;
}

TEST(missing_or_rejected_wal_asks_for_a_clone_after_a_minute)
{
	CHECK_INT(after(MINUTE - 1, behind, primary_lacks_wal), PGRAFT_STANDSTILL_NONE);
	CHECK_INT(after(MINUTE, behind, primary_lacks_wal), PGRAFT_STANDSTILL_WAL_MISSING);
	CHECK_INT(after(MINUTE, behind, changes_timelines), PGRAFT_STANDSTILL_WAL_MISSING);
	CHECK_INT(after(MINUTE, behind, replay_ends_streams), PGRAFT_STANDSTILL_WAL_REJECTED);
	CHECK(pgraft_standstill_needs_clone(PGRAFT_STANDSTILL_WAL_MISSING));
	CHECK(pgraft_standstill_needs_clone(PGRAFT_STANDSTILL_WAL_REJECTED));
}

TEST(rejected_wal_is_noticed_when_all_of_it_was_received)
{
	const PgraftStandbyFacts facts = {.primary = 900, .received = 900, .replayed = 500};

	CHECK_INT(after(MINUTE, facts, replay_ends_streams), PGRAFT_STANDSTILL_WAL_REJECTED);
}

TEST(a_blocked_port_or_one_long_record_is_reported_and_asks_for_no_clone)
{
	for (int seconds = MINUTE; seconds < 2 * MINUTE; seconds++)
		CHECK_INT(after(seconds, behind, connections_time_out), PGRAFT_STANDSTILL_NO_STREAM);
	CHECK_INT(after(MINUTE, behind, nothing), PGRAFT_STANDSTILL_UNEXPLAINED);
	CHECK_INT(after(MINUTE, behind, hangs_after_rejections), PGRAFT_STANDSTILL_UNEXPLAINED);
	CHECK(!pgraft_standstill_needs_clone(PGRAFT_STANDSTILL_NO_STREAM));
	CHECK(!pgraft_standstill_needs_clone(PGRAFT_STANDSTILL_UNEXPLAINED));
}

TEST(any_progress_is_no_standstill)
{
	CHECK_INT(after(3 * MINUTE, behind, receives), PGRAFT_STANDSTILL_NONE);
	CHECK_INT(after(3 * MINUTE, behind, replays), PGRAFT_STANDSTILL_NONE);
}

TEST(a_pause_with_a_working_stream_a_full_disk_and_an_unreachable_primary_are_none)
{
	const PgraftStandbyFacts paused = {.primary = 900, .received = 900, .replayed = 500};
	const PgraftStandbyFacts full = {.primary = 900, .received = 500, .replayed = 500, .low_on_disk = true};
	const PgraftStandbyFacts alone = {.received = 500, .replayed = 500};

	CHECK_INT(after(3 * MINUTE, paused, nothing), PGRAFT_STANDSTILL_NONE);
	CHECK_INT(after(3 * MINUTE, full, replay_ends_streams), PGRAFT_STANDSTILL_NONE);
	CHECK_INT(after(3 * MINUTE, alone, replay_ends_streams), PGRAFT_STANDSTILL_NONE);
}
