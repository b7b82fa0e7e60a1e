/*
 * fit.c
 *	  How this server's data fits the history of the primary.
 *
 * Data that was rewound or copied a moment ago has pages of all that its source had written by then.  If that primary dies at once, its successor may
 * lack the last of it: such pages are on nobody's history, and PostgreSQL would wait for ever for the WAL that belongs to them.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"

#include "server/control_file.h"
#include "server/role_steps.h"

bool
pgraft_wal_is_gone(const PgraftTick *tick, uint64_t term, XLogRecPtr position)
{
	const PgraftHeartbeat *heartbeat = &tick->raft.heartbeat;

	return heartbeat->promotion_term == term && position - position % wal_segment_size < heartbeat->oldest_lsn;
}

/* The primary told its position when a copy was whole, or a rewind began; how far that went pg_rewind leaves to PostgreSQL. */
XLogRecPtr
pgraft_new_data_end(const PgraftRejoin *former)
{
	ControlFileData *control = pgraft_control_file();
	XLogRecPtr end = former->clone ? Max(former->until_lsn, control->minRecoveryPoint) : control->minRecoveryPoint;

	pfree(control);
	return end;
}

/* Once PostgreSQL answers queries, its own WAL has all that its pages have. */
static bool
has_pages_of_others(const PgraftTick *tick)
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
		if (tick->wal_is_gone || has_pages_of_others(tick))
			tick->fit = PGRAFT_FIT_CLONE;
		tick->fit_term = last->term;
	}
	return tick->fit;
}
