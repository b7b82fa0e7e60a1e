/*
 * fit.c
 *	  Decides whether this server's data can follow the primary, or needs a rewind or a clone.
 *
 * Freshly rewound or cloned data contains pages as new as its source's.  If that primary fails right away, the next one
 * may lack the last of its WAL.  Such pages belong to no surviving history, and PostgreSQL would wait forever for their
 * WAL.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"

#include "server/role_steps.h"

bool
pgraft_wal_is_damaged(const PgraftTick *tick)
{
	return !XLogRecPtrIsInvalid(tick->wal_damage) && GetXLogReplayRecPtr(NULL) <= tick->wal_damage;
}

bool
pgraft_streamed_wal_is_damaged(const PgraftTick *tick)
{
	return tick->damage_was_streamed && pgraft_wal_is_damaged(tick);
}

bool
pgraft_wal_is_gone(const PgraftTick *tick, uint64_t term, XLogRecPtr position)
{
	const PgraftHeartbeat *heartbeat = &tick->raft.heartbeat;

	if (pgraft_wal_is_damaged(tick))
		position = tick->wal_damage;
	return heartbeat->promotion_term == term && position - position % wal_segment_size < heartbeat->oldest_lsn;
}

/* Once PostgreSQL accepts queries it is consistent: its own WAL covers all its pages. */
static bool
has_orphaned_pages(const PgraftTick *tick)
{
	const PgraftState *state = &tick->state;
	XLogRecPtr end;

	if (!tick->role.incomplete || HotStandbyActive())
		return false;
	end = pgraft_new_data_end(&tick->former);
	return tick->wal_end < end && pgraft_history_fit(tick->history.entries, tick->history.n, end, state->history,
													 state->n_history) != PGRAFT_FIT_FOLLOW;
}

PgraftFit
pgraft_compute_fit(PgraftTick *tick)
{
	const PgraftPromotion *last = pgraft_state_last_record(&tick->state);

	if (last == NULL || tick->role.frozen_term != tick->raft.term || last->term != tick->raft.term)
		return 0;
	if (tick->fit_term != last->term)
	{
		tick->fit = pgraft_history_fit(tick->history.entries, tick->history.n, tick->wal_end, tick->state.history,
									   tick->state.n_history);
		tick->wal_is_gone = pgraft_wal_is_gone(tick, last->term, tick->wal_end);
		if (tick->wal_is_gone || tick->stuck_term == last->term || has_orphaned_pages(tick) ||
			pgraft_streamed_wal_is_damaged(tick))
			tick->fit = PGRAFT_FIT_CLONE;
		tick->fit_term = last->term;
	}
	return tick->fit;
}
