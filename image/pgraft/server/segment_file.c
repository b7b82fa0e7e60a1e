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
#include "access/xlogrecovery.h"
#include "common/file_utils.h"
#include "storage/fd.h"

#include "server/segment_file.h"

/* Returns false if the segment is missing or too short. */
static bool
read_beginning(TimeLineID timeline, XLogSegNo segment, char *buf, size_t size)
{
	char path[MAXPGPATH];
	int fd;
	bool complete;

	XLogFilePath(path, timeline, segment, wal_segment_size);
	fd = OpenTransientFile(path, O_RDONLY | PG_BINARY);
	if (fd < 0)
		return false;
	complete = pg_pread(fd, buf, size, 0) == (ssize_t) size;
	CloseTransientFile(fd);
	return complete;
}

/*
 * Durably replaces the segment with content, padded with zeros.  PostgreSQL removes leftover xlogtemp files at startup.
 */
static void
install(TimeLineID timeline, XLogSegNo segment, const char *content, size_t size)
{
	char path[MAXPGPATH];
	char aside[MAXPGPATH];
	int fd;

	XLogFilePath(path, timeline, segment, wal_segment_size);
	snprintf(aside, sizeof aside, XLOGDIR "/xlogtemp.%d", (int) getpid());
	fd = OpenTransientFile(aside, O_RDWR | O_CREAT | O_TRUNC | PG_BINARY);
	if (fd < 0)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not create file \"%s\": %m", aside));
	errno = ENOSPC; /* a short write without an error */
	if (pg_pwrite(fd, content, size, 0) != (ssize_t) size ||
		pg_pwrite_zeros(fd, wal_segment_size - size, size) != (ssize_t) (wal_segment_size - size) || pg_fsync(fd) != 0)
	{
		int error = errno;

		CloseTransientFile(fd);
		unlink(aside);
		errno = error;
		ereport(ERROR, errcode_for_file_access(), errmsg("could not write file \"%s\": %m", aside));
	}
	CloseTransientFile(fd);
	(void) durable_rename(aside, path, ERROR);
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
		install(timeline, segment, wanted, size);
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
	install(timeline, page / wal_segment_size, block.data, sizeof block.data);
}
