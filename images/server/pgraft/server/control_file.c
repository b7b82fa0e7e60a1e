/*
 * control_file.c
 *	  What a standby learns from pg_control: how far its pages reach, and which limits its primary requires.
 */
#include "postgres.h"

#include "access/twophase.h"
#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "miscadmin.h"
#include "replication/walsender.h"
#include "storage/lock.h"
#include "storage/lwlock.h"

#include "server/role_steps.h"

/* PostgreSQL does not expose its copy in shared memory.  The caller frees the result. */
static ControlFileData *
read_control_file(void)
{
	ControlFileData *control;
	bool intact;

	LWLockAcquire(ControlFileLock, LW_SHARED);
	control = get_controlfile(DataDir, &intact);
	LWLockRelease(ControlFileLock);
	if (!intact)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED), errmsg("the checksum of the control file is wrong"));
	return control;
}

/*
 * until_lsn is the primary's position at the end of a clone, but at the start of a rewind.  pg_rewind records how far
 * it got in minRecoveryPoint.
 */
XLogRecPtr
pgraft_new_data_end(const PgraftRejoin *former)
{
	ControlFileData *control = read_control_file();
	XLogRecPtr end = former->clone ? Max(former->until_lsn, control->minRecoveryPoint) : control->minRecoveryPoint;

	pfree(control);
	return end;
}

static bool
requires_higher_limits(const ControlFileData *control)
{
	return control->MaxConnections > MaxConnections || control->max_worker_processes > max_worker_processes ||
		   control->max_wal_senders > max_wal_senders || control->max_prepared_xacts > max_prepared_xacts ||
		   control->max_locks_per_xact > max_locks_per_xact;
}

/*
 * safety.md R20: when the primary has a higher max_connections or similar limit, PostgreSQL pauses replay, and shuts
 * down if it is resumed.  We resume it, and the entry point restarts the server with the required limits.  This happens
 * after a failover in the middle of a deploy, which restarts the standbys first.
 */
void
pgraft_step_raise_limits(void)
{
	ControlFileData *control;

	if (GetRecoveryPauseState() != RECOVERY_PAUSED)
		return;
	control = read_control_file();
	if (requires_higher_limits(control))
	{
		ereport(LOG, errmsg("pgraft: the primary has raised its limits: this server is started again, with the same"));
		SetRecoveryPause(false);
	}
	pfree(control);
}
