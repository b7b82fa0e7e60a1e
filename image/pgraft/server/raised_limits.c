/*
 * raised_limits.c
 *	  A standby whose primary has raised max_connections or another of the limits that it needs, too (safety.md R20).
 *
 * PostgreSQL pauses replay then, for as long as nobody resumes it, and ends when somebody does.  The entry point starts
 * it with what its data asks for.  A deploy restarts standbys first; a failover in the middle of it may make one of
 * them the primary.
 */
#include "postgres.h"

#include "access/twophase.h"
#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "replication/walsender.h"
#include "storage/lock.h"

#include "server/control_file.h"
#include "server/role_steps.h"

static bool
asks_for_more(const ControlFileData *control)
{
	return control->MaxConnections > MaxConnections || control->max_worker_processes > max_worker_processes ||
		   control->max_wal_senders > max_wal_senders || control->max_prepared_xacts > max_prepared_xacts ||
		   control->max_locks_per_xact > max_locks_per_xact;
}

void
pgraft_step_raise_limits(void)
{
	ControlFileData *control;

	if (GetRecoveryPauseState() != RECOVERY_PAUSED)
		return;
	control = pgraft_control_file();
	if (asks_for_more(control))
	{
		ereport(LOG, errmsg("pgraft: the primary has raised its limits: this server is started again, with the same"));
		SetRecoveryPause(false);
	}
	pfree(control);
}
