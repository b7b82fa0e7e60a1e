/*
 * wal_disk.c
 *	  See wal_disk.h.
 *
 * A hung disk returns no error.  The writing process blocks, and the others wait for its WALWriteLock.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "storage/lwlock.h"
#include "storage/proc.h"
#include "utils/wait_event.h"

#include "server/wal_disk.h"

static bool
waits_for_disk(uint32 event)
{
	switch (event)
	{
		case WAIT_EVENT_WAL_WRITE:
		case WAIT_EVENT_WAL_SYNC:
		case WAIT_EVENT_WAL_INIT_WRITE:
		case WAIT_EVENT_WAL_INIT_SYNC:
			return true;
		default:
			return event == (PG_WAIT_LWLOCK | WALWriteLock->tranche);
	}
}

static bool
any_process_waits(void)
{
	for (uint32 i = 0; i < ProcGlobal->allProcCount; i++)
	{
		const PGPROC *proc = GetPGProcByNumber(i);

		if (proc->pid != 0 && waits_for_disk(proc->wait_event_info))
			return true;
	}
	return false;
}

int64_t
pgraft_wal_disk_hangs_ms(int64_t now_ms)
{
	static XLogRecPtr flushed;
	static int64_t since_ms;
	XLogRecPtr end = GetFlushRecPtr(NULL);

	if (end != flushed || !any_process_waits())
	{
		flushed = end;
		since_ms = now_ms;
	}
	return now_ms - since_ms;
}
