/*
 * disk_space.c
 *	  Watches the free space for pg_wal, because a primary that runs out of it panics (safety.md R21).
 *
 * Every server reports when it is low on space, and a primary then switches over while it still can.  It does not while
 * failover is paused, since the operator wants the primary to stay.
 */
#include "postgres.h"

#include <sys/statvfs.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"

#include "net/clock.h"
#include "server/mailbox.h"
#include "server/role_steps.h"
#include "server/settings.h"

/* Delay after a refused or failed switchover. */
#define RETRY_MS 10000

/* Space needed to rewrite the include file (sync_setting.h).  With less, the retry interval is left unchanged. */
#define WRITABLE_BYTES (1024 * 1024)

/*
 * Without recycled segments PostgreSQL preallocates the next one in full.  So two segments of 16 MB (the largest that
 * initdb makes here) must fit, plus half as much for other writes until leadership has moved.  The second, higher limit
 * ends the shortage.
 */
#define LOW_BYTES	(48 * 1024 * 1024)
#define AMPLE_BYTES (64 * 1024 * 1024)

/* Is the file system of pg_wal nearly full?  Sets *bytes to its free space. */
static bool
is_low_on_disk(bool was_low, uint64_t *bytes)
{
	struct statvfs stats;
	uint64_t wanted = was_low ? AMPLE_BYTES : LOW_BYTES;

	if (statvfs(XLOGDIR, &stats) != 0)
	{
		ereport(LOG, errcode_for_file_access(), errmsg("could not get the free space of \"%s\": %m", XLOGDIR));
		return was_low;
	}
	*bytes = (uint64_t) stats.f_bavail * stats.f_frsize;
	return *bytes < wanted;
}

static void
report_to_leader(PgraftTick *tick)
{
	tick->report.low_on_disk = tick->role.low_on_disk;
	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	pgraft_shared->report.low_on_disk = tick->role.low_on_disk;
	LWLockRelease(pgraft_shared->lock);
	pgraft_wake_consensus();
}

void
pgraft_watch_disk_space(PgraftTick *tick)
{
	uint64_t bytes = 0;
	bool was_low = tick->role.low_on_disk;

	tick->role.low_on_disk = is_low_on_disk(was_low, &bytes);
	if (tick->role.low_on_disk != was_low)
		ereport(LOG, errmsg("pgraft: the file system of pg_wal has %s: " UINT64_FORMAT " MB are free",
							tick->role.low_on_disk ? "little room left" : "room again", bytes / (1024 * 1024)));
	if (bytes >= WRITABLE_BYTES)
		tick->slow_retry = tick->role.low_on_disk;
	if (tick->report.term != 0 && tick->report.low_on_disk != tick->role.low_on_disk)
		report_to_leader(tick);
}

/* Only for ranking candidates.  The consensus worker checks the rest before it transfers. */
static int64_t
lag_of(int32_t node_id)
{
	int64_t lag;

	LWLockAcquire(pgraft_shared->lock, LW_SHARED);
	lag = pgraft_shared_lag(node_id);
	LWLockRelease(pgraft_shared->lock);
	return lag;
}

static int32_t
best_candidate(const PgraftTick *tick)
{
	int64_t least = -1;
	int32_t best = 0;
	int others = 0;

	for (int i = 0; i < tick->n_voters; i++)
	{
		const PgraftVoter *voter = &tick->voters[i];
		int64_t lag = lag_of(voter->node_id);

		others += voter->node_id != pgraft_node_id && voter->reachable;
		if (voter->node_id == pgraft_node_id || !voter->reachable || voter->report.low_on_disk || lag < 0)
			continue;
		if (tick->raft.picture.rows[voter->node_id].hung ||
			pgraft_reach_talks(&tick->raft.picture, pgraft_node_id, voter->node_id) == PGRAFT_REACH_NO)
			continue;
		if (best == 0 || lag < least)
		{
			best = voter->node_id;
			least = lag;
		}
	}
	/* If the others are no majority they need this server: writes would wait for a restart on a full disk. */
	return others > tick->n_voters / 2 ? best : 0;
}

static void
set_message(PgraftTick *tick, const char *what)
{
	snprintf(tick->role.message, sizeof tick->role.message, "the file system of pg_wal is nearly full: %s", what);
}

static void
request_switchover(PgraftTick *tick, int32_t node_id)
{
	PgraftRequest request = {.kind = PGRAFT_REQUEST_TRANSFER, .node_id = node_id};

	if (!pgraft_mailbox_post(PGRAFT_SWITCHOVER_MAILBOX, &request))
		return;
	tick->disk_switchover_ms = pgraft_now_ms();
	ereport(LOG, errmsg("pgraft: %s: leadership is to go to node %d", tick->role.message, node_id));
}

static void
log_refusal(void)
{
	PgraftOutcome outcome;

	if (pgraft_mailbox_poll(PGRAFT_SWITCHOVER_MAILBOX, &outcome) && outcome.code != PGRAFT_OUTCOME_DONE)
		ereport(LOG, errmsg("pgraft: leadership could not go to a server with more room: %s", outcome.message));
}

void
pgraft_step_disk_switchover(PgraftTick *tick)
{
	int32_t node_id;

	log_refusal();
	if (!tick->role.low_on_disk)
		return;
	node_id = best_candidate(tick);
	if (!tick->state.failover_enabled)
		set_message(tick, "leadership stays here, since failover is paused");
	else if (node_id == 0)
		set_message(tick, "no other server can take over");
	else
	{
		set_message(tick, "leadership is being transferred");
		if (tick->disk_switchover_ms == 0 || pgraft_now_ms() - tick->disk_switchover_ms > RETRY_MS)
			request_switchover(tick, node_id);
	}
}
