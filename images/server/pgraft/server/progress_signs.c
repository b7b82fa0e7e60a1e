/*
 * progress_signs.c
 *	  See progress_signs.h.
 *
 * A hung disk returns no error, and a stopped process keeps its locks.  Both show only in what other processes wait
 * for.  On a busy server some process always waits, so the sign is that the same one waits while WAL stands still.
 */
#include "postgres.h"

#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "common/hashfn.h"
#include "replication/walreceiver.h"
#include "storage/lwlock.h"
#include "storage/proc.h"
#include "utils/wait_event.h"

#include "server/commit_hold.h"
#include "server/postmaster_probe.h"
#include "server/progress_signs.h"
#include "server/shared.h"

static bool
waits_for_disk(uint32 event)
{
	return event == WAIT_EVENT_WAL_WRITE || event == WAIT_EVENT_WAL_SYNC || event == WAIT_EVENT_WAL_INIT_WRITE ||
		   event == WAIT_EVENT_WAL_INIT_SYNC;
}

/* No statement can keep one of these locks, as it can keep those of tables and pages. */
static bool
waits_for_lock(uint32 event)
{
	const uint16 tranches[] = {WALWriteLock->tranche,	 WALBufMappingLock->tranche, LWTRANCHE_WAL_INSERT,
							   ControlFileLock->tranche, ProcArrayLock->tranche,	 XidGenLock->tranche,
							   SyncRepLock->tranche,	 LWTRANCHE_XACT_SLRU,		 LWTRANCHE_XACT_BUFFER};

	for (size_t i = 0; i < lengthof(tranches); i++)
		if (event == (PG_WAIT_LWLOCK | tranches[i]))
			return true;
	return false;
}

/* Begins the search at *watched, so that it stays with one process for as long as that waits. */
static PgraftProgressSign
waiting_process(bool (*waits)(uint32 event), uint32 *watched, uint64 wal)
{
	for (uint32 i = 0; i < ProcGlobal->allProcCount; i++)
	{
		const uint32 number = (*watched + i) % ProcGlobal->allProcCount;
		const volatile PGPROC *proc = GetPGProcByNumber(number);
		const uint32 pid = (uint32) proc->pid;
		const uint32 event = proc->wait_event_info;

		if (pid == 0 || !waits(event))
			continue;
		*watched = number;
		return (PgraftProgressSign){.awaited = true, .mark = hash_combine64(wal, (uint64) pid << 32 | event)};
	}
	return (PgraftProgressSign){0};
}

/* Changes whenever WAL is flushed or replayed. */
static uint64
wal_mark(void)
{
	return RecoveryInProgress() ? GetWalRcvFlushRecPtr(NULL, NULL) + GetXLogReplayRecPtr(NULL) : GetFlushRecPtr(NULL);
}

bool
pgraft_log_has_room(int timeout_ms)
{
	struct pollfd log = {.fd = STDERR_FILENO, .events = POLLOUT};

	return poll(&log, 1, timeout_ms) != 0;
}

/* The pipe to a slow reader is full too, but what it holds changes. */
static PgraftProgressSign
full_log(uint64 wal)
{
	int unread;

	if (pgraft_log_has_room(0) || ioctl(STDERR_FILENO, FIONREAD, &unread) != 0)
		return (PgraftProgressSign){0};
	return (PgraftProgressSign){.awaited = true, .mark = hash_combine64(wal, (uint64) unread)};
}

void
pgraft_read_progress_signs(PgraftProgressSign signs[PGRAFT_N_PARTS], int64_t now_ms)
{
	static uint32 disk_waiter;
	static uint32 lock_waiter;
	const uint64 wal = wal_mark();

	signs[PGRAFT_PART_LOG] = full_log(wal);
	signs[PGRAFT_PART_DISK] = waiting_process(waits_for_disk, &disk_waiter, wal);

	/* A switchover holds WAL on purpose, and the role worker ends that in time. */
	signs[PGRAFT_PART_LOCK] =
		pgraft_commits_are_held() ? (PgraftProgressSign){0} : waiting_process(waits_for_lock, &lock_waiter, wal);
	signs[PGRAFT_PART_POSTMASTER] = pgraft_probe_postmaster(now_ms);
	signs[PGRAFT_PART_ROLE_WORKER] =
		(PgraftProgressSign){.awaited = true, .mark = pg_atomic_read_u32(&pgraft_shared->role_progress)};
}
