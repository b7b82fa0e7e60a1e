/*
 * upkeep.c
 *	  The primary's periodic work: tracks standby lag and its oldest WAL, and cleans up after removed members.
 */
#include "postgres.h"

#include "access/xlog.h"

#include "core/sync_names.h"
#include "net/clock.h"
#include "server/member_stream.h"
#include "server/role_steps.h"
#include "server/settings.h"
#include "server/slots.h"
#include "server/wal_end.h"

#define TIDY_MS 1000

/* Returns false if the standby does not stream.  An incomplete standby has a lag of -1. */
static bool
measure_lag(const PgraftTick *tick, int32_t node_id, XLogRecPtr end, PgraftLag *lag)
{
	char name[NAMEDATALEN];
	XLogRecPtr flushed = InvalidXLogRecPtr;

	lag->node_id = node_id;
	lag->lag_bytes = -1;
	if (pgraft_stream_name(&tick->state, node_id, name, sizeof name))
		flushed = pgraft_stream_flushed(name);
	if (!XLogRecPtrIsInvalid(flushed))
	{
		lag->lag_bytes = end > flushed ? (int64_t) (end - flushed) : 0;
		return true;
	}
	pgraft_incomplete_name(node_id, name, sizeof name);
	return !XLogRecPtrIsInvalid(pgraft_stream_flushed(name));
}

static void
publish_lags(const PgraftTick *tick)
{
	PgraftLag lags[PGRAFT_MAX_NODES];
	XLogRecPtr end = GetFlushRecPtr(NULL);
	int n = 0;

	for (int i = 0; i < tick->raft.n_peers; i++)
		if (tick->raft.peers[i].node_id != pgraft_node_id &&
			measure_lag(tick, tick->raft.peers[i].node_id, end, &lags[n]))
			n++;
	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	memcpy(pgraft_shared->lags, lags, sizeof(PgraftLag) * n);
	pgraft_shared->n_lags = n;
	LWLockRelease(pgraft_shared->lock);
}

/* Ends the streams of removed members and of old incarnations. */
static void
end_streams_of_others(const PgraftTick *tick)
{
	uint64 kept[2 * PGRAFT_MAX_NODES];
	char name[NAMEDATALEN];
	int n = 0;

	for (int i = 0; i < tick->raft.n_peers; i++)
	{
		int32_t node_id = tick->raft.peers[i].node_id;
		const PgraftMember *member = pgraft_state_member(&tick->state, node_id);

		if (member != NULL)
		{
			pgraft_application_name(member, name, sizeof name);
			kept[n++] = pgraft_stream_hash(name);
		}
		pgraft_incomplete_name(node_id, name, sizeof name);
		kept[n++] = pgraft_stream_hash(name);
	}
	pgraft_streams_end_except(kept, n);
}

static void
drop_slots_of_others(const PgraftTick *tick)
{
	int32_t ids[PGRAFT_MAX_NODES];

	for (int i = 0; i < tick->raft.n_peers; i++)
		ids[i] = tick->raft.peers[i].node_id;
	pgraft_slots_drop_except(ids, tick->raft.n_peers);
	pgraft_slots_drop_of_clones(&tick->raft);
}

void
pgraft_step_upkeep(PgraftTick *tick)
{
	int64_t now = pgraft_now_ms();

	publish_lags(tick);
	if (tick->tidied_ms != 0 && now - tick->tidied_ms < TIDY_MS)
		return;
	tick->tidied_ms = now;
	end_streams_of_others(tick);
	drop_slots_of_others(tick);

	/* So that a standby that has been away for too long knows that it has to be cloned. */
	tick->role.oldest_lsn = pgraft_wal_begin();
}
