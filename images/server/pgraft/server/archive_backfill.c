/*
 * archive_backfill.c
 *	  Archives the WAL that a failed primary did not get to archive.
 *
 * A standby marks every received segment as archived, because archiving is the primary's job.  After a failover that
 * would leave a gap.  The new primary can fill it, since standbys retain the same WAL as their primary.
 */
#include "postgres.h"

#include <unistd.h>

#include "access/timeline.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogarchive.h"
#include "postmaster/pgarch.h"
#include "storage/fd.h"

#include "server/role_steps.h"

static void
change_status(const char *name, const char *from, const char *to)
{
	char old[MAXPGPATH];
	char new[MAXPGPATH];

	StatusFilePath(old, name, from);
	StatusFilePath(new, name, to);
	if (access(old, F_OK) == 0 && rename(old, new) != 0)
		ereport(LOG, errcode_for_file_access(), errmsg("could not rename file \"%s\" to \"%s\": %m", old, new));
}

/*
 * A complete segment may have no status at all: the WAL receiver marks it only after its last byte, but replay moves on
 * at a switch record, and the primary may die before it has sent the padding.
 */
static void
offer(const char *name)
{
	change_status(name, ".done", ".ready");
	if (!XLogArchiveIsReady(name))
		XLogArchiveNotify(name);
}

/* The segment in which a timeline ends is part of the next one, too, and is archived as that. */
static bool
is_complete_in(List *history, TimeLineID timeline, XLogSegNo segment)
{
	ListCell *cell;

	foreach (cell, history)
	{
		const TimeLineHistoryEntry *entry = lfirst(cell);

		if (entry->tli == timeline)
			return segment >= entry->begin / wal_segment_size && (segment + 1) * wal_segment_size <= entry->end;
	}
	return false;
}

/*
 * The only way to learn whether the archive has a segment is to submit it again.  WAL outside the history is skipped:
 * it is no longer needed, and may differ from what the old primary archived under the same name.  It needs a status,
 * or XLogArchiveCheckDone() would queue it before it is recycled.
 */
static void
settle_file(const char *name, List *history, TimeLineID current)
{
	TimeLineID timeline;
	XLogSegNo segment;

	if (IsTLHistoryFileName(name))
	{
		offer(name);
		return;
	}
	if (!IsXLogFileName(name))
		return;
	XLogFromFileName(name, &timeline, &segment, wal_segment_size);
	if (timeline == current)
		return;
	if (is_complete_in(history, timeline, segment))
		offer(name);
	else if (timeline < current)
		XLogArchiveForceDone(name);
	else
		change_status(name, ".ready", ".done"); /* a later promotion may write a segment of this name */
}

/* pgBackRest accepts a segment twice.  A user's own command may refuse it forever, as PostgreSQL's manual advises. */
static bool
archive_is_idempotent(void)
{
	return XLogArchivingActive() && strstr(XLogArchiveCommand, "pgraft-archive") != NULL;
}

void
pgraft_backfill_archive(TimeLineID current)
{
	DIR *dir;
	struct dirent *entry;
	List *history;

	if (!archive_is_idempotent())
		return;
	history = readTimeLineHistory(current);
	dir = AllocateDir(XLOGDIR);
	while ((entry = ReadDirExtended(dir, XLOGDIR, LOG)) != NULL)
	{
		settle_file(entry->d_name, history, current);
		pgraft_note_progress();
	}
	FreeDir(dir);
	list_free_deep(history);
	PgArchForceDirScan();
}
