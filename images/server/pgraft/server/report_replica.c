/*
 * report_replica.c
 *	  Exempts a report replica from R9: no commit and no promotion needs it, so its replay may wait (safety.md R44).
 *
 * PostgreSQL changes the source of its WAL only between two records.  So a replica whose replay waits for a query learns
 * of a new primary, but neither freezes nor streams until that query has ended.  Its slot keeps the WAL meanwhile.
 */
#include "postgres.h"

#include "access/xlogrecovery.h"

#include "net/clock.h"
#include "server/conflicts.h"
#include "server/role_steps.h"
#include "server/settings.h"

/* The startup process polls, and shows no wait event between two sleeps. */
#define SAME_WAIT_MS 1000

bool
pgraft_is_report_replica(const PgraftTick *tick)
{
	for (int i = 0; i < tick->n_voters; i++)
		if (tick->voters[i].node_id == pgraft_node_id)
			return false;
	return pgraft_report_replica;
}

void
pgraft_watch_reports(PgraftTick *tick)
{
	static int64_t seen_ms;
	const int64_t now = pgraft_now_ms();

	if (pgraft_replay_is_in_conflict() || GetRecoveryPauseState() != RECOVERY_NOT_PAUSED)
		seen_ms = now;
	tick->role.awaits_reports = seen_ms != 0 && now - seen_ms < SAME_WAIT_MS;
}
