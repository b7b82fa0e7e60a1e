/*
 * switchover_watch.c
 *	  See switchover_watch.h.
 *
 * Only the role worker can release the commits and the WAL that it holds, and only it can give up leadership.  An
 * immediate shutdown needs neither.
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"

#include "server/commit_hold.h"
#include "server/settings.h"
#include "server/switchover_watch.h"

/* Beyond the transfer's own limit of two election timeouts.  The steps before it are given 2 s. */
#define OVERDUE_MS 8000

void
pgraft_watch_switchover(void)
{
	static bool stopping;
	const int64_t held_ms = pgraft_commits_held_ms();

	if (stopping || held_ms < OVERDUE_MS + 2 * (int64_t) pgraft_election_timeout)
		return;
	stopping = true;
	ereport(LOG, errmsg("pgraft: this server stops, to come back as a standby: its role worker hangs in a switchover, "
						"for which commits have waited %d s",
						(int) (held_ms / 1000)));
	if (kill(PostmasterPid, SIGQUIT) != 0)
		ereport(LOG, errmsg("could not signal the postmaster: %m"));
}
