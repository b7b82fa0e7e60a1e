/*
 * checkpoints.c
 *	  Early checkpoints, so that a failed server rejoins quickly.
 *
 * A killed server replays all WAL since the redo point of its last checkpoint.  A rewound server replays from the last
 * checkpoint it shares with the primary.  PostgreSQL by itself lets that grow to max_wal_size.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "pgstat.h"
#include "postmaster/bgwriter.h"

#include "net/clock.h"
#include "server/role_steps.h"

/* Delay of the first checkpoint, so that clients that waited for the promotion are served first. */
#define AFTER_PROMOTION_MS 500

/* Replaying this much WAL takes a second or two. */
#define MUCH_TO_REPLAY	((uint64) 128 * 1024 * 1024)
#define MIN_INTERVAL_MS 2000

/* The latest redo point, and the WAL statistics from when we first saw it. */
static XLogRecPtr redo;
static PgStat_WalStats before;

/*
 * A checkpoint costs a full-page image of every existing page that changes afterwards.  Bulk writes, the usual cause of
 * this much WAL, change few such pages.  Sessions report WAL statistics at transaction end, so unreported WAL comes
 * from a long transaction.
 */
static bool
costs_little(uint64 written)
{
	PgStat_WalStats *now;

	pgstat_clear_snapshot();
	now = pgstat_fetch_stat_wal();
	return (uint64) (now->wal_fpi - before.wal_fpi) * BLCKSZ < written / 8;
}

static bool
is_much_to_replay(void)
{
	const XLogRecPtr newest = GetRedoRecPtr();
	uint64 written;

	if (newest != redo)
	{
		redo = newest;
		pgstat_clear_snapshot();
		before = *pgstat_fetch_stat_wal();
	}
	written = GetXLogInsertRecPtr() - redo;
	return written >= MUCH_TO_REPLAY && costs_little(written);
}

/* No server can be rewound before the first checkpoint after a promotion, which PostgreSQL spreads over minutes. */
void
pgraft_step_checkpoint(PgraftTick *tick, uint64_t term)
{
	const int64_t now = pgraft_now_ms();

	/* Checked on every tick, because most full-page images come right after a redo point. */
	const bool much = is_much_to_replay();

	if (tick->serving_term != term)
	{
		tick->serving_term = term;
		tick->checkpoint_owed = true;
		tick->checkpoint_ms = now + AFTER_PROMOTION_MS;
	}
	if (now < tick->checkpoint_ms)
		return;
	if (!tick->checkpoint_owed && !much)
		return;
	RequestCheckpoint(CHECKPOINT_IMMEDIATE | (tick->checkpoint_owed ? CHECKPOINT_FORCE : 0));
	tick->checkpoint_owed = false;
	tick->checkpoint_ms = now + MIN_INTERVAL_MS;
}

/*
 * A standby makes restartpoints just as early, instead of after max_wal_size.  Otherwise its dirty pages would compete
 * for the disk with the first commits after its promotion.
 */
void
pgraft_step_restartpoint(PgraftTick *tick)
{
	const int64_t now = pgraft_now_ms();

	if (now < tick->checkpoint_ms || GetXLogReplayRecPtr(NULL) < GetRedoRecPtr() + MUCH_TO_REPLAY)
		return;
	RequestCheckpoint(0);
	tick->checkpoint_ms = now + MIN_INTERVAL_MS;
}
