/*
 * history.h
 *	  This server's own chain: the promotions in the history of its data (safety.md R1), in <data directory>/pgraft.chain.
 */
#ifndef PGRAFT_HISTORY_H
#define PGRAFT_HISTORY_H

#include "core/types.h"

typedef struct PgraftHistory
{
	int n;
	PgraftPromotion entries[PGRAFT_MAX_PROMOTIONS]; /* oldest first */
} PgraftHistory;

/* ERROR if the file is there and cannot be read as a chain; no file is an empty chain. */
extern void pgraft_history_load(PgraftHistory *history);

/* Durable when it returns; ERROR if it cannot be. */
extern void pgraft_history_save(const PgraftHistory *history);

/*
 * The history files of timelines that this server is going to stream, so that its WAL receiver need not fetch them, with several fsyncs.  Not durable:
 * before a start they are written again, from the chain (tools/timeline_files.c).
 */
extern void pgraft_history_write_timeline_files(const PgraftHistory *history);

/* The newest links, as many as a report carries. */
extern void pgraft_history_report(const PgraftHistory *history, PgraftReport *report);

/* Adds a link at the end; the oldest goes when there are too many. */
extern void pgraft_history_append(PgraftHistory *history, const PgraftPromotion *entry);

/*
 * Drops the links of promotions that never happened (their timeline is not in the history of current), and takes parents and exact
 * forks from PostgreSQL's own history.
 */
extern void pgraft_history_settle(PgraftHistory *history, uint32_t current_timeline);

/*
 * The newest timeline that this data has a history of.  Replay may still be on an older one: after a crash it starts on the checkpoint's.
 * Only in recovery, once replay has begun.
 */
extern uint32_t pgraft_newest_timeline(void);

#endif
