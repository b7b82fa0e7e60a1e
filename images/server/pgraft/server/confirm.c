/*
 * confirm.c
 *	  See confirm.h.
 */
#include "postgres.h"

#include "access/rmgr.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "access/xlogreader.h"
#include "access/xlogutils.h"
#include "miscadmin.h"
#include "replication/syncrep.h"
#include "replication/walsender_private.h"
#include "storage/latch.h"
#include "storage/lwlock.h"
#include "utils/wait_event.h"

#include "server/confirm.h"
#include "server/sync_setting.h"

/* How often to check whether the checkpointer has read the new setting. */
#define POLL_MS 10

bool
pgraft_is_confirmed(XLogRecPtr end)
{
	XLogRecPtr flushed;

	if (XLogRecPtrIsInvalid(end))
		return false;
	LWLockAcquire(SyncRepLock, LW_SHARED);
	flushed = WalSndCtl->lsn[SYNC_REP_WAIT_FLUSH];
	LWLockRelease(SyncRepLock);
	return flushed >= end || pgraft_sync_is_empty();
}

/* Read the counter first, so that any later release changes it. */
void
pgraft_take_sync_snapshot(PgraftSyncSnapshot *snapshot)
{
	snapshot->releases = pgraft_sync_releases();
	snapshot->empty = pgraft_sync_releases_now();
}

bool
pgraft_may_be_released(const PgraftSyncSnapshot *snapshot)
{
	return snapshot->empty || snapshot->releases != pgraft_sync_releases();
}

static bool
is_interrupted(void)
{
	int rc = WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_POSTMASTER_DEATH, POLL_MS, PG_WAIT_EXTENSION);

	ResetLatch(MyLatch);
	return (rc & WL_POSTMASTER_DEATH) != 0 || ProcDiePending || QueryCancelPending;
}

bool
pgraft_await_new_setting(XLogRecPtr end)
{
	PgraftSyncSnapshot snapshot;
	bool confirmed;

	HOLD_INTERRUPTS();
	do
	{
		pgraft_take_sync_snapshot(&snapshot);
		SyncRepWaitForLSN(end, true);
		confirmed = pgraft_is_confirmed(end);
	} while (!confirmed && pgraft_may_be_released(&snapshot) && !is_interrupted());
	RESUME_INTERRUPTS();
	return confirmed;
}

/* PostgreSQL does not expose this position, so read the record that was just flushed. */
XLogRecPtr
pgraft_prepare_end(void)
{
	ReadLocalXLogPageNoWaitPrivate progress = {0};
	XLogReaderRoutine routine = {
		.page_read = read_local_xlog_page_no_wait,
		.segment_open = wal_segment_open,
		.segment_close = wal_segment_close,
	};
	XLogReaderState *reader = XLogReaderAllocate(wal_segment_size, NULL, &routine, &progress);
	XLogRecPtr end = InvalidXLogRecPtr;
	char *problem;

	if (reader == NULL)
		return InvalidXLogRecPtr;
	XLogBeginRead(reader, ProcLastRecPtr);
	if (XLogReadRecord(reader, &problem) != NULL && XLogRecGetRmid(reader) == RM_XACT_ID &&
		(XLogRecGetInfo(reader) & XLOG_XACT_OPMASK) == XLOG_XACT_PREPARE)
		end = reader->EndRecPtr;
	XLogReaderFree(reader);
	return end;
}
