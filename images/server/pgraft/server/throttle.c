/*
 * throttle.c
 *	  Limits WAL writes to the standbys' replay rate while they fall behind (core/flow_control.h).
 *
 * Starting a new WAL page needs WALBufMappingLock, which is never held during disk I/O.  The role worker takes it for a
 * few milliseconds at a time.  The pauses must be short, because all other writes may queue behind the blocked ones.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "storage/lwlock.h"
#include "utils/wait_event.h"

#include "core/flow_control.h"
#include "net/clock.h"
#include "server/member_stream.h"
#include "server/role_steps.h"
#include "server/settings.h"

#define LOG_INTERVAL_MS 60000

/* Clients are waiting during a switchover, so its ticks must not be delayed. */
#define LONGEST_IN_SWITCHOVER_MS 5

static PgraftFlow flow;
static int64_t logged_ms; /* 0: never */

static void
observe_standbys(const PgraftTick *tick, int64_t now)
{
	for (int i = 0; i < tick->n_voters; i++)
	{
		const int32_t node_id = tick->voters[i].node_id;
		char name[NAMEDATALEN];
		PgraftReplayed progress;

		if (node_id == pgraft_node_id || !pgraft_stream_name(&tick->state, node_id, name, sizeof name))
			continue;
		progress = pgraft_stream_progress(name);
		if (!XLogRecPtrIsInvalid(progress.replayed))
			pgraft_flow_observe(&flow, node_id, &progress, now);
	}
}

static void
log_throttling(int64_t now)
{
	if (logged_ms != 0 && now - logged_ms < LOG_INTERVAL_MS)
		return;
	logged_ms = now;
	ereport(
		LOG,
		errmsg("pgraft: clients may write %d kB of WAL a second, since the standbys replay no faster",
			   (int) Min(flow.rate, INT_MAX)),
		errhint("A failover waits for what a standby has not replayed; pgraft.replay_target says how long at most."));
}

static void
keep_writers_waiting(int64_t milliseconds)
{
	LWLockAcquire(WALBufMappingLock, LW_EXCLUSIVE);
	(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, milliseconds, PG_WAIT_EXTENSION);
	LWLockRelease(WALBufMappingLock);
}

bool
pgraft_step_throttle(const PgraftTick *tick)
{
	const int64_t now = pgraft_now_ms();
	int64_t pause;

	observe_standbys(tick, now);

	/* No limit for delayed standbys: their replay rate only mirrors an earlier write rate. */
	pgraft_flow_limit(&flow, recovery_min_apply_delay > 0 ? 0 : pgraft_replay_target, now);
	pause = pgraft_flow_pause(&flow, GetXLogInsertRecPtr(), now);
	if (tick->switchover.to != 0)
		pause = Min(pause, LONGEST_IN_SWITCHOVER_MS);
	if (flow.rate == 0)
		return false;
	if (pause > 0)
	{
		log_throttling(now);
		keep_writers_waiting(pause);
	}
	return true;
}
