/*
 * switchover.c
 *	  Prepares the primary to transfer leadership without leaving any commit in doubt.
 *
 * New commits are held, and running ones are confirmed.  Then all streams but the candidate's end, and WAL stops
 * reaching the local disk, so that no server can get ahead of the candidate.  Once it has all WAL, Raft transfers
 * leadership.  That deposes this server: the held commits fail cleanly, and it restarts as a standby with nothing to
 * rewind.  On a timeout the switchover is aborted and this server stays the primary.
 */
#include "postgres.h"

#include <signal.h>

#include "access/xlog.h"
#include "replication/message.h"

#include "core/suspicion.h"
#include "net/clock.h"
#include "server/commit_hold.h"
#include "server/file_creators.h"
#include "server/member_stream.h"
#include "server/role_steps.h"
#include "server/settings.h"
#include "server/wal_hold.h"

#define PREPARE_MS 2000

/* How long commits wait for transactions with new files to abort. */
#define ABORT_MS 500

void
pgraft_switchover_end(void)
{
	pg_atomic_write_u64(&pgraft_shared->only_stream, 0);
	pgraft_commits_release();
}

static void
abort_switchover(PgraftSwitchover *switchover, const char *why)
{
	pgraft_wal_release();
	pgraft_switchover_end();
	switchover->stage = PGRAFT_SWITCHOVER_ABORTED;
	ereport(LOG, errmsg("pgraft: leadership stays here, and is not transferred to node %d: %s", switchover->to, why));
	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	if (pgraft_shared->switchover_to == switchover->to)
		strlcpy(pgraft_shared->switchover_error, why, sizeof pgraft_shared->switchover_error);
	LWLockRelease(pgraft_shared->lock);
	pgraft_wake_consensus();
}

static void
begin_switchover(PgraftSwitchover *switchover, int32_t to)
{
	switchover->to = to;
	switchover->stage = PGRAFT_SWITCHOVER_DRAIN;
	switchover->since_ms = pgraft_now_ms();
	switchover->end = GetFlushRecPtr(NULL);
	pgraft_commits_hold();
	ereport(LOG, errmsg("pgraft: leadership is being transferred to node %d: commits wait meanwhile", to));
}

/* Spares the sessions while the candidate lags, since the switchover may yet be aborted. */
static bool
awaits_aborts(const PgraftSwitchover *switchover, const char *name)
{
	return pgraft_now_ms() - switchover->since_ms < ABORT_MS &&
		   pgraft_signal_file_creators(pgraft_stream_flushed(name) >= switchover->end ? SIGTERM : 0);
}

static void
drain(PgraftSwitchover *switchover, const char *name)
{
	if (pgraft_commits_under_way() || awaits_aborts(switchover, name))
		return;

	/* Asynchronous commits may still be only in the WAL buffers.  Flushing a later record flushes them too. */
	LogLogicalMessage("pgraft", "", 0, false, true);
	pg_atomic_exchange_u64(&pgraft_shared->only_stream, pgraft_stream_hash(name));
	switchover->stage = PGRAFT_SWITCHOVER_END_STREAMS;
}

/* Once they have ended, no standby can have more WAL than is flushed here. */
static void
end_other_streams(PgraftSwitchover *switchover, const char *name)
{
	uint64 kept = pgraft_stream_hash(name);

	if (!pgraft_streams_end_except(&kept, 1) || !pgraft_wal_hold())
		return;
	switchover->end = GetFlushRecPtr(NULL);
	switchover->stage = PGRAFT_SWITCHOVER_CATCH_UP;
}

static void
catch_up(PgraftSwitchover *switchover, const char *name)
{
	if (pgraft_stream_flushed(name) < switchover->end)
		return;
	switchover->stage = PGRAFT_SWITCHOVER_TRANSFER;
	switchover->since_ms = pgraft_now_ms();
	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	if (pgraft_shared->switchover_to == switchover->to)
		pgraft_shared->transfer_to = switchover->to;
	LWLockRelease(pgraft_shared->lock);
	pgraft_wake_consensus();
}

static const char *
timeout_reason(const PgraftSwitchover *switchover)
{
	switch (switchover->stage)
	{
		case PGRAFT_SWITCHOVER_DRAIN:
			return "the commits under way were not confirmed in time";
		case PGRAFT_SWITCHOVER_END_STREAMS:
			return "the streams to the other standbys did not end in time";
		case PGRAFT_SWITCHOVER_CATCH_UP:
			return "it did not get the newest WAL in time";
		default:
			return "it has not taken over in time";
	}
}

static bool
has_timed_out(const PgraftSwitchover *switchover, unsigned sync_ms)
{
	int64_t limit = PREPARE_MS;

	/* libraft abandons a transfer after one election timeout, which a slow disk lengthens. */
	if (switchover->stage == PGRAFT_SWITCHOVER_TRANSFER)
		limit = 2 * (int64_t) pgraft_time_to_elect((unsigned) pgraft_election_timeout, sync_ms);
	return pgraft_now_ms() - switchover->since_ms > limit;
}

static void
apply_request(PgraftTick *tick)
{
	PgraftSwitchover *switchover = &tick->switchover;
	bool under_way = switchover->to != 0 && switchover->stage != PGRAFT_SWITCHOVER_ABORTED;

	if (switchover->serial == tick->switchover_serial)
		return;
	switchover->serial = tick->switchover_serial;
	if (under_way)
		abort_switchover(switchover, "it was called off");
	switchover->to = 0;
	if (tick->switchover_to != 0)
		begin_switchover(switchover, tick->switchover_to);
}

bool
pgraft_step_prepare_switchover(PgraftTick *tick)
{
	PgraftSwitchover *switchover = &tick->switchover;
	char name[NAMEDATALEN];

	apply_request(tick);
	if (switchover->to == 0 || switchover->stage == PGRAFT_SWITCHOVER_ABORTED)
		return false;
	if (!pgraft_stream_name(&tick->state, switchover->to, name, sizeof name))
	{
		abort_switchover(switchover, "the log does not have its name");
		return false;
	}
	if (has_timed_out(switchover, tick->raft.sync_ms))
	{
		abort_switchover(switchover, timeout_reason(switchover));
		return false;
	}
	if (switchover->stage == PGRAFT_SWITCHOVER_DRAIN)
		drain(switchover, name);

	/* Once WAL is held, no slot can be created. */
	if (switchover->stage == PGRAFT_SWITCHOVER_END_STREAMS && pgraft_return_loses_slot(tick, switchover->to))
	{
		abort_switchover(switchover, "it has no copy of a logical slot");
		return false;
	}
	if (switchover->stage == PGRAFT_SWITCHOVER_END_STREAMS)
		end_other_streams(switchover, name);
	if (switchover->stage == PGRAFT_SWITCHOVER_CATCH_UP)
		catch_up(switchover, name);
	return true;
}
