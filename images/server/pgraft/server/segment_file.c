/*
 * segment_file.c
 *	  See segment_file.h.
 *
 * A promotion forks after the last complete record, but a standby may have received part of the next one.  Its recovery
 * then waits for the segment with the rest of that record.  It would request that segment from the new primary, and
 * skip the previous one, where the new timeline begins.
 *
 * The first segment of a timeline repeats the parent's WAL up to the fork.  PostgreSQL prefers the newer timeline's
 * file, and receives it from the start.  A standby that is promoted or restarted before the stream reaches the fork
 * would find zeros in place of its last record.
 */
#include "postgres.h"

#include <unistd.h>

#include "access/timeline.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogarchive.h"
#include "access/xlogrecovery.h"
#include "common/file_utils.h"
#include "storage/fd.h"

#include "server/segment_file.h"

/* Returns false if the file is missing or too short. */
static bool
read_file(const char *path, char *buf, size_t size)
{
	int fd = OpenTransientFile(path, O_RDONLY | PG_BINARY);
	bool complete;

	if (fd < 0)
		return false;
	complete = pg_pread(fd, buf, size, 0) == (ssize_t) size;
	CloseTransientFile(fd);
	return complete;
}

static bool
read_beginning(TimeLineID timeline, XLogSegNo segment, char *buf, size_t size)
{
	char path[MAXPGPATH];

	XLogFilePath(path, timeline, segment, wal_segment_size);
	return read_file(path, buf, size);
}

/*
 * Durably replaces the segment with content, padded with zeros.  PostgreSQL removes leftover xlogtemp files at startup.
 */
static void
install(TimeLineID timeline, XLogSegNo segment, const char *content, size_t size, int elevel)
{
	char path[MAXPGPATH];
	char aside[MAXPGPATH];
	int fd;

	XLogFilePath(path, timeline, segment, wal_segment_size);
	snprintf(aside, sizeof aside, XLOGDIR "/xlogtemp.%d", (int) getpid());
	fd = OpenTransientFile(aside, O_RDWR | O_CREAT | O_TRUNC | PG_BINARY);
	if (fd < 0)
	{
		ereport(elevel, errcode_for_file_access(), errmsg("could not create file \"%s\": %m", aside));
		return;
	}
	errno = ENOSPC; /* a short write without an error */
	if (pg_pwrite(fd, content, size, 0) != (ssize_t) size ||
		pg_pwrite_zeros(fd, wal_segment_size - size, size) != (ssize_t) (wal_segment_size - size) || pg_fsync(fd) != 0)
	{
		int error = errno;

		CloseTransientFile(fd);
		unlink(aside);
		errno = error;
		ereport(elevel, errcode_for_file_access(), errmsg("could not write file \"%s\": %m", aside));
		return;
	}
	CloseTransientFile(fd);
	(void) durable_rename(aside, path, elevel);
}

/* Where the newest timeline begins; it is the first in the list. */
static XLogRecPtr
fork_of(const List *history)
{
	return ((const TimeLineHistoryEntry *) linitial(history))->begin;
}

static void
repeat_parent(const List *history, XLogSegNo segment, size_t size)
{
	TimeLineID timeline = ((const TimeLineHistoryEntry *) linitial(history))->tli;
	char *wanted = palloc(size);
	char *present = palloc(size);
	bool found = false;

	for (int i = 1; i < list_length(history) && !found; i++)
		found = read_beginning(((const TimeLineHistoryEntry *) list_nth(history, i))->tli, segment, wanted, size);

	/* Keep a file that already matches: its WAL after the fork may have been confirmed. */
	if (found && !(read_beginning(timeline, segment, present, size) && memcmp(wanted, present, size) == 0))
		install(timeline, segment, wanted, size, ERROR);
	pfree(wanted);
	pfree(present);
}

XLogRecPtr
pgraft_segment_begin_timeline(TimeLineID timeline, XLogRecPtr position)
{
	List *history = readTimeLineHistory(timeline);
	XLogRecPtr fork = fork_of(history);
	XLogRecPtr first = fork - fork % wal_segment_size;
	XLogRecPtr replayed = GetXLogReplayRecPtr(NULL);

	/* A server that has replayed more than the parent's WAL has that segment, or no longer needs it. */
	if (!XLogRecPtrIsInvalid(fork) && !XLogRecPtrIsInvalid(replayed) && replayed <= fork)
	{
		if (fork > first)
			repeat_parent(history, fork / wal_segment_size, fork - first);
		position = Min(position, first);
	}
	list_free_deep(history);
	return position;
}

void
pgraft_segment_end_record(TimeLineID timeline, XLogRecPtr page)
{
	PGAlignedXLogBlock block;
	XLogLongPageHeader header = (XLogLongPageHeader) block.data;

	memset(&block, 0, sizeof block);
	header->std.xlp_magic = XLOG_PAGE_MAGIC;
	header->std.xlp_info = XLP_LONG_HEADER;
	header->std.xlp_tli = timeline;
	header->std.xlp_pageaddr = page;
	header->xlp_sysid = GetSystemIdentifier();
	header->xlp_seg_size = wal_segment_size;
	header->xlp_xlog_blcksz = XLOG_BLCKSZ;
	install(timeline, page / wal_segment_size, block.data, sizeof block.data, ERROR);
}

/* A copy, never a link: PostgreSQL would recycle both names, and write two segments to one file (safety.md R27). */
static void
copy_partial(TimeLineID timeline, XLogSegNo segment, size_t size)
{
	char name[MAXFNAMELEN];
	char path[MAXPGPATH];
	char partial[MAXPGPATH + 8];
	char *content;

	XLogFileName(name, timeline, segment, wal_segment_size);
	XLogFilePath(path, timeline, segment, wal_segment_size);
	snprintf(partial, sizeof partial, "%s.partial", path);
	if (access(path, F_OK) == 0 || access(partial, F_OK) != 0)
		return;
	content = palloc_extended(size, MCXT_ALLOC_NO_OOM);
	if (content != NULL && read_file(partial, content, size))
	{
		/* First, because a checkpoint would archive a segment without a status as if it were complete. */
		XLogArchiveForceDone(name);
		install(timeline, segment, content, size, LOG);
	}
	else
		ereport(LOG, errmsg("could not read file \"%s\" to copy it", partial));
	if (content != NULL)
		pfree(content);
}

/*
 * With archiving on, a promotion renames the parent's last segment to .partial.  A WAL sender reads the end of a
 * timeline from the next timeline's file.  So it opens the renamed one only if the parent also began in that segment,
 * for a standby that is still on the timeline before.  That standby would retry forever.
 */
void
pgraft_segment_keep_parent(TimeLineID timeline)
{
	List *history = readTimeLineHistory(timeline);

	if (list_length(history) > 2)
	{
		const TimeLineHistoryEntry *parent = lsecond(history);
		const XLogSegNo segment = parent->end / wal_segment_size;

		if (parent->begin / wal_segment_size == segment)
			copy_partial(parent->tli, segment, parent->end % wal_segment_size);
	}
	list_free_deep(history);
}
