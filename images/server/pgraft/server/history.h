/*
 * history.h
 *	  The promotion history of this server's data (safety.md R1), stored in <data directory>/pgraft.chain.
 */
#ifndef PGRAFT_HISTORY_H
#define PGRAFT_HISTORY_H

#include "core/types.h"

typedef struct PgraftHistory
{
	int n;
	PgraftPromotion entries[PGRAFT_MAX_PROMOTIONS]; /* oldest first */
} PgraftHistory;

/* A missing file is an empty history.  ERROR if the file is unreadable or damaged. */
extern void pgraft_history_load(PgraftHistory *history);

/* Writes the file durably.  ERROR on failure. */
extern void pgraft_history_save(const PgraftHistory *history);

/* Copies the newest entries into the report, as many as fit. */
extern void pgraft_history_report(const PgraftHistory *history, PgraftReport *report);

/* Appends an entry, and drops the oldest one if the history is full. */
extern void pgraft_history_append(PgraftHistory *history, const PgraftPromotion *entry);

/*
 * Drops the entries of promotions that never happened (their timeline is not in the history of current_timeline), and
 * takes parents and exact fork points from PostgreSQL's timeline history.
 */
extern void pgraft_history_settle(PgraftHistory *history, uint32_t current_timeline);

/*
 * The newest timeline for which there is a history file.  Replay may still be on an older one, since it starts on the
 * checkpoint's timeline after a crash.  Call only in recovery, after replay has begun.
 */
extern uint32_t pgraft_newest_timeline(void);

#endif
