/*
 * login_hold.c
 *	  See login_hold.h.
 */
#include "postgres.h"

#include "utils/wait_event.h"

#include "net/clock.h"
#include "server/login_hold.h"

/* Counted from the election.  A promotion takes about 0.1 s, and a stalled one must not lock readers out. */
#define MAX_HOLD_MS 500

static bool
is_awaited(void)
{
	return pg_atomic_read_u32(&pgraft_shared->commits_open) == 0 &&
		   (uint64) pgraft_now_ms() < pg_atomic_read_u64(&pgraft_shared->logins_held_until_ms);
}

void
pgraft_login_await_promotion(void)
{
	static uint32 wait_event;

	if (!is_awaited())
		return;
	if (wait_event == 0)
		wait_event = WaitEventExtensionNew("PgraftLogin");
	ConditionVariablePrepareToSleep(&pgraft_shared->commits_released);
	while (is_awaited())
		ConditionVariableTimedSleep(&pgraft_shared->commits_released, MAX_HOLD_MS, wait_event);
	ConditionVariableCancelSleep();
}

static bool
leads_to_promotion(PgraftAction action)
{
	switch (action)
	{
		case PGRAFT_WAIT: /* for its barrier, or for reports */
		case PGRAFT_FREEZE:
		case PGRAFT_COMMIT_INTENT:
		case PGRAFT_PROMOTE:
		case PGRAFT_AWAIT_PROMOTION:
		case PGRAFT_COMMIT_RECORD:
		case PGRAFT_SERVE:
			return true;
		default:
			return false;
	}
}

void
pgraft_logins_tick(const PgraftTick *tick, PgraftAction action)
{
	static uint64_t held_term;

	if (tick->raft.role != PGRAFT_RAFT_LEADER || !leads_to_promotion(action))
	{
		if (pg_atomic_exchange_u64(&pgraft_shared->logins_held_until_ms, 0) != 0)
			ConditionVariableBroadcast(&pgraft_shared->commits_released);
	}
	else if (tick->raft.term != held_term)
	{
		held_term = tick->raft.term;
		pg_atomic_write_u64(&pgraft_shared->logins_held_until_ms, pgraft_now_ms() + MAX_HOLD_MS);
	}
}
