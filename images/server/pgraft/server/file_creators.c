/*
 * file_creators.c
 *	  See file_creators.h.
 *
 * Whoever creates a relation's file holds an AccessExclusiveLock on it.  GetRunningTransactionLocks() lists such a lock
 * until the abort record is written.
 */
#include "postgres.h"

#include <signal.h>

#include "storage/lock.h"
#include "storage/proc.h"
#include "storage/procarray.h"

#include "server/commit_hold.h"
#include "server/file_creators.h"

bool
pgraft_signal_file_creators(int signal)
{
	int n;
	xl_standby_lock *locks = GetRunningTransactionLocks(&n);
	bool found = false;

	for (int i = 0; i < n; i++)
	{
		/* A prepared transaction has no process, and needs its files. */
		const int pid = BackendXidGetPid(locks[i].xid);
		const PGPROC *process = BackendPidGetProc(pid);

		if (process != NULL && !pgraft_commit_is_held(GetNumberFromPGProc(process)) && kill(pid, signal) == 0)
			found = true;
	}
	pfree(locks);
	return found;
}
