/*
 * removal.c
 *	  See removal.h.
 *
 * While Raft does not run, its files decide.  So the refusal holds from the first login after a restart, and a worker
 * that merely restarts causes none.  A session marks itself before it checks, and the role worker checks before it reads
 * the marks, so no session escapes both.
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/proc.h"
#include "utils/acl.h"

#include "net/clock.h"
#include "net/files.h"
#include "net/raft/formation.h"
#include "server/own_wal.h"
#include "server/removal.h"
#include "server/settings.h"
#include "server/shared.h"

/* A confirmation outlasts several elections, so a failover ends no session on a standby. */
#define CONFIRMED_FOR_ELECTIONS 10
#define CONFIRMED_AT_LEAST_MS	10000

static bool
raft_runs(void)
{
	bool runs;

	LWLockAcquire(pgraft_shared->lock, LW_SHARED);
	runs = pgraft_shared->raft.role != PGRAFT_RAFT_UNAVAILABLE;
	LWLockRelease(pgraft_shared->lock);
	return runs;
}

bool
pgraft_is_removed(void)
{
	PgraftFormation files;

	return !raft_runs() && pgraft_formation_init(&files, pgraft_data_dir) && pgraft_formation_is_former_member(&files);
}

static bool
is_superseded(void)
{
	PgraftFormation files;

	return !raft_runs() && pgraft_formation_init(&files, pgraft_data_dir) && pgraft_file_exists(files.superseded_path);
}

bool
pgraft_is_unconfirmed(void)
{
	const int64 lasts_ms = Max(CONFIRMED_FOR_ELECTIONS * pgraft_election_timeout, CONFIRMED_AT_LEAST_MS);
	int64 confirmed_ms;

	if (!pgraft_confirm_membership)
		return false;
	LWLockAcquire(pgraft_shared->lock, LW_SHARED);
	confirmed_ms = pgraft_shared->confirmed_ms;
	LWLockRelease(pgraft_shared->lock);
	return confirmed_ms == 0 || pgraft_now_ms() - confirmed_ms > lasts_ms;
}

bool
pgraft_is_application(const Port *port)
{
	if (strcmp(port->user_name, pgraft_replication_user) == 0)
		return false;
	return strcmp(port->database_name, "postgres") != 0 || !superuser_arg(get_role_oid(port->user_name, true));
}

static void
unmark_session(int code, Datum arg)
{
	pg_atomic_write_u32(&pgraft_shared->processes[MyProcNumber].application, 0);
}

void
pgraft_removal_admit(void)
{
	on_shmem_exit(unmark_session, (Datum) 0);
	pg_atomic_exchange_u32(&pgraft_shared->processes[MyProcNumber].application, (uint32) MyProcPid);

	/* With this code, libpq goes on to the next host of its list. */
	if (is_superseded())
		ereport(FATAL, errcode(ERRCODE_CANNOT_CONNECT_NOW), errmsg(PGRAFT_REMOVED_MESSAGE),
				errdetail("The cluster was recovered without it."),
				errhint("Connect to another server. The log of this one tells how to read its data."));
	if (pgraft_is_removed())
		ereport(FATAL, errcode(ERRCODE_CANNOT_CONNECT_NOW), errmsg(PGRAFT_REMOVED_MESSAGE),
				errdetail("It was removed or has lost its Raft state, so its data is not kept up to date."),
				errhint("Connect to another server. SELECT pgraft_add_node() on a member adds this one again."));
	if (pgraft_is_unconfirmed())
		ereport(
			FATAL, errcode(ERRCODE_CANNOT_CONNECT_NOW), errmsg(PGRAFT_UNCONFIRMED_MESSAGE),
			errdetail(
				"It may have been replaced while it was down or cut off, and then its data is not kept up to date."),
			errhint("Connect to another server. This one accepts sessions once it reaches a majority."));
	if (pgraft_own_wal_is_unreplayed())
		ereport(FATAL, errcode(ERRCODE_CANNOT_CONNECT_NOW), errmsg(PGRAFT_OWN_WAL_MESSAGE),
				errdetail("Until then its tables may show a state that never existed."),
				errhint("Connect to another server, or try again. If this lasts, see the status of the cluster."));
}

void
pgraft_removal_tick(void)
{
	const bool removed = pgraft_is_removed();
	int ended = 0;

	if (!removed && !pgraft_is_unconfirmed())
		return;
	for (int i = 0; i < pgraft_process_slots(); i++)
	{
		const pid_t pid = (pid_t) pg_atomic_exchange_u32(&pgraft_shared->processes[i].application, 0);

		ended += pid != 0 && kill(pid, SIGTERM) == 0;
	}
	if (ended > 0)
		ereport(LOG, errmsg("pgraft: %s; sessions of applications ended: %d",
							removed ? PGRAFT_REMOVED_MESSAGE : PGRAFT_UNCONFIRMED_MESSAGE, ended));
}
