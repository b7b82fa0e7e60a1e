/*
 * wal_hold.c
 *	  See wal_hold.h.
 *
 * PostgreSQL writes and flushes WAL under WALWriteLock, and writes a data page only after its WAL.  While we hold the
 * lock, no unflushed change reaches the disk.  A server stopped then, without a shutdown checkpoint, ends exactly at
 * the flush position.  Meanwhile we must take no lock that another process may hold while it inserts WAL.
 *
 * There is one exception.  WAL is written in full pages, so the last page may contain records past the flush position.
 * We zero those in the file.  If the server continues, its next write of that page restores them.
 */
#include "postgres.h"

#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "storage/fd.h"
#include "storage/lwlock.h"

#include "server/wal_hold.h"

#define ATTEMPTS 20

static bool held;

static void
wipe_rest_of_page(XLogRecPtr end)
{
	static const PGAlignedXLogBlock nothing;
	char path[MAXPGPATH];
	XLogSegNo segment;
	ssize_t size = XLOG_BLCKSZ - end % XLOG_BLCKSZ;
	int file;

	XLByteToSeg(end, segment, wal_segment_size);
	XLogFilePath(path, GetWALInsertionTimeLine(), segment, wal_segment_size);
	file = OpenTransientFile(path, O_WRONLY | PG_BINARY);
	if (file < 0 || pg_pwrite(file, nothing.data, size, XLogSegmentOffset(end, wal_segment_size)) != size ||
		pg_fsync(file) != 0 || CloseTransientFile(file) != 0)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not wipe the end of \"%s\": %m", path));
}

static bool
nothing_but_flushed_is_written(void)
{
	return GetXLogWriteRecPtr() == GetFlushRecPtr(NULL);
}

bool
pgraft_wal_hold(void)
{
	for (int i = 0; !held && i < ATTEMPTS; i++)
	{
		XLogFlush(GetXLogWriteRecPtr());
		LWLockAcquire(WALWriteLock, LW_EXCLUSIVE);
		held = nothing_but_flushed_is_written();
		if (!held)
			LWLockRelease(WALWriteLock);
		else if (GetFlushRecPtr(NULL) % XLOG_BLCKSZ != 0 && GetXLogInsertRecPtr() != GetFlushRecPtr(NULL))
			wipe_rest_of_page(GetFlushRecPtr(NULL));
	}
	return held;
}

bool
pgraft_wal_is_held(void)
{
	return held;
}

void
pgraft_wal_release(void)
{
	if (!held)
		return;
	held = false;

	/* An error or process exit may have released all locks already. */
	if (LWLockHeldByMe(WALWriteLock))
		LWLockRelease(WALWriteLock);
}
