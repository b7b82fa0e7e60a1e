/*
 * barrier.c
 *	  The primary's side of the WAL barrier before a membership change (safety.md R13).
 *
 * Earlier commits were confirmed under the synchronous setting of their time.  We note a WAL position once the setting
 * for the current voters is in force.  When a majority of them has flushed that position, it has every acknowledged
 * commit.  Each server is checked by its own stream, because PostgreSQL's count may come from an older setting.
 */
#include "postgres.h"

#include "access/xlog.h"

#include "core/majority.h"
#include "server/member_stream.h"
#include "server/role_steps.h"
#include "server/settings.h"

static XLogRecPtr
flushed_by(const PgraftTick *tick, int32_t node_id)
{
	char name[NAMEDATALEN];

	if (node_id == pgraft_node_id)
		return GetFlushRecPtr(NULL);
	return pgraft_stream_name(&tick->state, node_id, name, sizeof name) ? pgraft_stream_flushed(name)
																		: InvalidXLogRecPtr;
}

/* Has a majority of the voters flushed the barrier's WAL, and the new member too? */
static bool
is_reached(const PgraftTick *tick)
{
	XLogRecPtr positions[PGRAFT_MAX_NODES];

	for (int i = 0; i < tick->n_voters; i++)
		positions[i] = flushed_by(tick, tick->voters[i].node_id);
	return pgraft_reached_by_majority(positions, tick->n_voters) >= tick->barrier_end &&
		   (tick->barrier.node_id == 0 || flushed_by(tick, tick->barrier.node_id) >= tick->barrier_end);
}

static bool
is_wanted(const PgraftTick *tick)
{
	return tick->barrier.ticket != 0 && tick->barrier.ticket != tick->barrier_reached &&
		   tick->barrier.configuration_index == tick->raft.configuration_index;
}

bool
pgraft_step_barrier(PgraftTick *tick)
{
	const PgraftBarrier *barrier = &tick->barrier;

	if (!is_wanted(tick) || !tick->role.sync_in_force)
	{
		tick->barrier_ticket = 0;
		return false;
	}
	if (tick->barrier_ticket != barrier->ticket)
	{
		tick->barrier_ticket = barrier->ticket;
		tick->barrier_end = GetFlushRecPtr(NULL);
	}
	if (!is_reached(tick))
		return true;
	tick->barrier_reached = barrier->ticket;
	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	pgraft_shared->barrier_reached = barrier->ticket;
	LWLockRelease(pgraft_shared->lock);
	pgraft_wake_consensus();
	return false;
}
