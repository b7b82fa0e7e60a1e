/*
 * position.h
 *	  Compares the positions of servers, and a server's promotion history with the primary's (safety.md R1-R3).
 */
#ifndef PGRAFT_POSITION_H
#define PGRAFT_POSITION_H

#include "core/state_machine.h"
#include "core/types.h"

/*
 * Computes a report's position from the applied log.  A history entry that the log does not know (a promotion by hand)
 * counts only up to its fork.  An entry whose fork the WAL does not pass is ignored.  Returns false if the entries do
 * not determine a position; the caller must then assume that the server is ahead.
 */
extern bool pgraft_report_position(const PgraftReport *report, const PgraftState *state, PgraftPosition *position);

/*
 * Does the data end on a timeline without a committed intent?  No standby may stream it, so the server counts towards
 * the majority but is never promoted.
 */
extern bool pgraft_report_by_hand(const PgraftReport *report, const PgraftState *state);

/* < 0: a is behind b; 0: equal; > 0: a is ahead. */
extern int pgraft_position_compare(PgraftPosition a, PgraftPosition b);

typedef enum PgraftFit
{
	PGRAFT_FIT_FOLLOW = 1, /* its data is a prefix of the primary's: it can stream */
	PGRAFT_FIT_REWIND,	   /* it has WAL that the primary never had; the entry point may clone it all the same (R19) */
	PGRAFT_FIT_CLONE	   /* the point of divergence is unknown */
} PgraftFit;

/* Decides how data with this history and end of WAL can follow the primary.  All entries must be in use. */
extern PgraftFit pgraft_history_fit(const PgraftPromotion *history, int n_history, uint64_t end_lsn,
									const PgraftPromotion *primary, int n_primary);

/* Counts the leading entries that the primary's history shares.  Returns -1 if that can no longer be determined. */
extern int pgraft_entries_in_common(const PgraftPromotion *history, int n_history, const PgraftPromotion *primary,
									int n_primary);

/*
 * Counts the entries whose fork the WAL has passed.  The others were saved before requesting WAL that never arrived.
 * The server must drop them and restart recovery before it reports, or it would promote from a timeline that it was
 * never on.
 */
extern int pgraft_entries_in_use(const PgraftPromotion *history, int n_history, uint64_t end_lsn);

#endif
