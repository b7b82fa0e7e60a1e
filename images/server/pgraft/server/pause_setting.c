/*
 * pause_setting.c
 *	  See pause_setting.h.
 */
#include "postgres.h"

#include "storage/proc.h"
#include "utils/guc.h"

#include "core/timed_pause.h"
#include "server/pause_setting.h"
#include "server/shared.h"

static char *unused_limit;

static const char *
show_pause_limit(void)
{
	static char text[16];
	int seconds;

	if (pgraft_shared == NULL || MyProc == NULL)
		return "0";
	LWLockAcquire(pgraft_shared->lock, LW_SHARED);
	seconds = pgraft_pause_limit(&pgraft_shared->state);
	LWLockRelease(pgraft_shared->lock);
	snprintf(text, sizeof text, "%d", seconds);
	return text;
}

void
pgraft_define_pause_setting(void)
{
	DefineCustomStringVariable("pgraft.pause_limit", "Seconds that a deploy's pause of failover may last; 0: none.",
							   NULL, &unused_limit, "", PGC_INTERNAL, GUC_NO_SHOW_ALL | GUC_DISALLOW_IN_FILE, NULL,
							   NULL, show_pause_limit);
}
