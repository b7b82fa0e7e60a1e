/*
 * standstill.c
 *	  See standstill.h.
 */
#include "core/standstill.h"

#define STANDSTILL_MS 60000

/* Longer than a stream takes to time out and be requested again. */
#define RETRY_MS 30000

/* A request and the failure of the one before may be seen in either order, so one quiet request proves nothing. */
#define QUIET_REQUESTS 5

static void
note_requests(PgraftStandstillWatch *watch, const PgraftStandbyFacts *facts, int64_t now_ms)
{
	if (facts->requested != watch->seen.requested)
	{
		watch->requested_ms = now_ms;
		watch->quiet_requests++;
	}
	if (facts->failures != watch->seen.failures)
	{
		watch->failed = true;
		watch->quiet_requests = 0;
	}
}

/* A standby that has received everything and asks for nothing holds up no commit, even if its replay waits. */
static bool
is_behind(const PgraftStandstillWatch *watch, const PgraftStandbyFacts *facts)
{
	return facts->replayed < facts->primary && (facts->received < facts->primary || watch->requested_ms != 0);
}

static PgraftStandstill
cause(const PgraftStandstillWatch *watch, const PgraftStandbyFacts *facts, int64_t now_ms)
{
	if (watch->requested_ms == 0 || now_ms - watch->requested_ms > RETRY_MS)
		return PGRAFT_STANDSTILL_UNEXPLAINED;
	if (watch->quiet_requests >= QUIET_REQUESTS)
		return PGRAFT_STANDSTILL_WAL_REJECTED;
	if (!watch->failed)
		return PGRAFT_STANDSTILL_UNEXPLAINED;
	return facts->wal_missing ? PGRAFT_STANDSTILL_WAL_MISSING : PGRAFT_STANDSTILL_NO_STREAM;
}

PgraftStandstill
pgraft_standstill_update(PgraftStandstillWatch *watch, const PgraftStandbyFacts *facts, int64_t now_ms)
{
	const uint64_t furthest = watch->seen.received;
	const bool moved = facts->received > furthest || facts->replayed != watch->seen.replayed;

	note_requests(watch, facts, now_ms);
	if (watch->moved_ms == 0 || moved || facts->low_on_disk || !is_behind(watch, facts))
		*watch = (PgraftStandstillWatch){.moved_ms = now_ms};
	watch->seen = *facts;

	/* PostgreSQL moves the position back when it asks for another timeline. */
	if (furthest > facts->received)
		watch->seen.received = furthest;
	return now_ms - watch->moved_ms < STANDSTILL_MS ? PGRAFT_STANDSTILL_NONE : cause(watch, facts, now_ms);
}

bool
pgraft_standstill_needs_clone(PgraftStandstill standstill)
{
	return standstill == PGRAFT_STANDSTILL_WAL_MISSING || standstill == PGRAFT_STANDSTILL_WAL_REJECTED;
}
