/*
 * replay_waits.c
 *	  See replay_waits.h.
 *
 * The delay is suspended by a check hook in the startup process.  The role worker's include file could not do it,
 * because ALTER SYSTEM overrides that.
 */
#include "postgres.h"

#include <signal.h>

#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "utils/guc_tables.h"
#include "utils/wait_event.h"

#include "server/conflicts.h"
#include "server/replay_waits.h"
#include "server/shared.h"

static GucIntCheckHook check_delay_before;

static bool
check_delay(int *value, void **extra, GucSource source)
{
	if (AmStartupProcess() && pg_atomic_read_u32(&pgraft_shared->delay_suspended) != 0)
		*value = 0;
	return check_delay_before == NULL || check_delay_before(value, extra, source);
}

void
pgraft_replay_waits_install(void)
{
	struct config_int *delay = (struct config_int *) find_option("recovery_min_apply_delay", false, false, ERROR);

	check_delay_before = delay->check_hook;
	delay->check_hook = check_delay;
}

/* Returns true if that is a change.  The startup process then rereads its settings, also in the middle of a delay. */
static bool
suspend_delay(const PGPROC *startup, bool suspended)
{
	const pid_t pid = startup == NULL ? 0 : startup->pid;

	if (pid == 0 || pg_atomic_exchange_u32(&pgraft_shared->delay_suspended, suspended) == suspended)
		return false;
	kill(pid, SIGHUP);
	return true;
}

void
pgraft_replay_hurry(void)
{
	const PGPROC *startup = pgraft_startup_process();

	if (GetRecoveryPauseState() != RECOVERY_NOT_PAUSED)
	{
		ereport(LOG,
				errmsg("pgraft: paused replay is resumed: this standby confirms no commits until it has replayed"));
		SetRecoveryPause(false);
	}
	if (startup != NULL && startup->wait_event_info == WAIT_EVENT_RECOVERY_APPLY_DELAY && suspend_delay(startup, true))
		ereport(LOG, errmsg("pgraft: recovery_min_apply_delay is suspended until this standby confirms commits again"));
	pgraft_end_conflicts();
}

void
pgraft_replay_allow_delay(void)
{
	suspend_delay(pgraft_startup_process(), false);
}
