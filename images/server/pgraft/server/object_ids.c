/*
 * object_ids.c
 *	  See object_ids.h.
 *
 * CLUSTER and index builds write their files before their WAL is flushed.  An old primary that follows without a rewind
 * keeps such files, and would confuse them with relations created here under the same numbers.
 *
 * The skip is flushed before any of its numbers is used.  A server that has a file with such a number therefore has the
 * skip in its WAL.  Either the next primary has it too and skips further, or that server is rewound or cloned.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xlog.h"
#include "storage/lwlock.h"

#include "server/object_ids.h"
#include "server/shared.h"

/* How many OIDs an old primary may have used in WAL that it did not flush.  Each TOASTed value takes one. */
#define OBJECT_IDS_LOST (128 * 1024)

/* Earlier versions skipped OBJECT_IDS_LOST without logging it, so their files may begin at any multiple of it. */
#define OBJECT_IDS_SKIPPED (2 * OBJECT_IDS_LOST + OBJECT_IDS_LOST / 2)

void
pgraft_skip_object_ids(void)
{
	/* A stale false only costs the lock. */
	if (pgraft_shared->object_ids_skipped)
		return;
	LWLockAcquire(OidGenLock, LW_EXCLUSIVE);
	if (!pgraft_shared->object_ids_skipped)
	{
		TransamVariables->nextOid += OBJECT_IDS_SKIPPED;
		TransamVariables->oidCount = 0;

		/* Standbys ignore the counter in a checkpoint, so only this record tells them. */
		XLogPutNextOid(TransamVariables->nextOid);
		XLogFlush(XactLastRecEnd);
		pgraft_shared->object_ids_skipped = true;
	}
	LWLockRelease(OidGenLock);
}
