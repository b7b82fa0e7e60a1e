/*
 * wal_end.c
 *	  See wal_end.h.
 *
 * Shared memory does not know it: after a restart the WAL receiver's flush position is 0, and replay lags behind what
 * is on disk.
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/timeline.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogreader.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "storage/fd.h"

#include "net/clock.h"
#include "server/history.h"
#include "server/wal_end.h"

/* Time limit per call, since the role worker has other duties. */
#define READ_MS		 50
#define RECORDS_READ 1000 /* between two clock checks */

typedef struct WalScan
{
	List *history; /* newest timeline first */
	int fd;		   /* of the segment that is open, -1 if none */
	XLogSegNo segment;
	TimeLineID timeline; /* of the newest segment that was opened */
	PgraftCutRecord cut;
} WalScan;

static void
close_segment(WalScan *scan)
{
	if (scan->fd >= 0)
		close(scan->fd);
	scan->fd = -1;
}

static void
open_segment(WalScan *scan, XLogSegNo segment)
{
	ListCell *cell;

	close_segment(scan);
	scan->segment = segment;
	foreach (cell, scan->history)
	{
		const TimeLineHistoryEntry *entry = lfirst(cell);
		char path[MAXPGPATH];

		if (!XLogRecPtrIsInvalid(entry->begin) && segment < entry->begin / wal_segment_size)
			continue;
		XLogFilePath(path, entry->tli, segment, wal_segment_size);
		scan->fd = open(path, O_RDONLY | O_CLOEXEC | PG_BINARY);
		if (scan->fd >= 0)
		{
			scan->timeline = entry->tli;
			return;
		}
	}
}

/* A recycled segment still contains the pages from its old position. */
static bool
is_page_of(const char *buf, XLogRecPtr page)
{
	const XLogPageHeaderData *header = (const XLogPageHeaderData *) buf;

	return header->xlp_magic == XLOG_PAGE_MAGIC && header->xlp_pageaddr == page;
}

static int
read_page(XLogReaderState *reader, XLogRecPtr page, int wanted, XLogRecPtr record, char *buf)
{
	WalScan *scan = reader->private_data;
	XLogSegNo segment = page / wal_segment_size;
	TimeLineID before = scan->timeline;
	bool found;

	if (scan->fd < 0 || scan->segment != segment)
		open_segment(scan, segment);
	found = scan->fd >= 0 && pg_pread(scan->fd, buf, XLOG_BLCKSZ, page % wal_segment_size) == XLOG_BLCKSZ;
	if (page % wal_segment_size == 0 && record < page && !(found && is_page_of(buf, page)))
		scan->cut = (PgraftCutRecord){.timeline = before, .page = page};
	return found ? XLOG_BLCKSZ : -1;
}

bool
pgraft_replay_has_begun(void)
{
	return !XLogRecPtrIsInvalid(GetXLogReplayRecPtr(NULL));
}

/* Does WAL continue in segment, the one after the open one?  A file of an older timeline is an abandoned branch. */
static bool
continues_in(WalScan *scan, XLogSegNo segment)
{
	PGAlignedXLogBlock block;
	TimeLineID before = scan->timeline;

	open_segment(scan, segment);
	return scan->fd >= 0 && scan->timeline >= before && pg_pread(scan->fd, block.data, XLOG_BLCKSZ, 0) == XLOG_BLCKSZ &&
		   is_page_of(block.data, segment * wal_segment_size);
}

/*
 * Finds a record near the end of WAL, not before position.  PostgreSQL flushes a segment before it starts the next, so
 * only the last segment can be torn.  The record that crosses into it must be read from its start.
 */
static XLogRecPtr
near_end(WalScan *scan, XLogReaderState *reader, XLogRecPtr position)
{
	XLogSegNo first = position / wal_segment_size;
	XLogSegNo last = first;

	open_segment(scan, first);
	while (continues_in(scan, last + 1))
		last++;
	for (XLogSegNo segment = last; segment-- > first + 1;)
	{
		XLogRecPtr record = XLogFindNextRecord(reader, segment * wal_segment_size);

		if (!XLogRecPtrIsInvalid(record) && record < last * wal_segment_size)
			return record;
	}
	return position;
}

/*
 * Finds a record before position to start the scan.  The first record read is validated only by its checksum; later
 * ones must also point to their predecessor.  That matters because a recycled segment contains old records, and one may
 * start exactly where WAL ends.  If there is no earlier record, nothing was replayed yet and recovery also starts at
 * position.
 */
static XLogRecPtr
record_before(XLogReaderState *reader, XLogRecPtr position)
{
	XLogRecPtr page = position - 1 - (position - 1) % XLOG_BLCKSZ;

	/* A record may span many pages. */
	for (XLogRecPtr step = XLOG_BLCKSZ;; step *= 2)
	{
		XLogRecPtr record = XLogFindNextRecord(reader, page);

		if (!XLogRecPtrIsInvalid(record) && record < position)
			return record;
		if (XLogRecPtrIsInvalid(record) || page <= step)
			return position;
		page -= step;
	}
}

/* Returns false if time ran out, so that more WAL may follow *end. */
static bool
read_records(XLogReaderState *reader, XLogRecPtr begin, XLogRecPtr *end)
{
	int64_t until = pgraft_now_ms() + READ_MS;
	char *error;

	XLogBeginRead(reader, begin);
	for (int records = 1; XLogReadRecord(reader, &error) != NULL; records++)
	{
		*end = Max(*end, reader->EndRecPtr);
		if (records % RECORDS_READ == 0 && pgraft_now_ms() >= until)
			return false;
	}
	return true;
}

bool
pgraft_wal_end(bool trusted, XLogRecPtr *end, PgraftCutRecord *cut)
{
	static XLogRecPtr verified = InvalidXLogRecPtr; /* up to here; a standby's WAL only grows */
	WalScan scan = {.history = readTimeLineHistory(pgraft_newest_timeline()), .fd = -1};
	XLogReaderRoutine routine = {.page_read = read_page};
	XLogReaderState *reader = XLogReaderAllocate(wal_segment_size, NULL, &routine, &scan);
	XLogRecPtr begin;
	bool found;

	if (reader == NULL)
		ereport(ERROR, errcode(ERRCODE_OUT_OF_MEMORY), errmsg("out of memory"));
	*end = verified = Max(verified, GetXLogReplayRecPtr(NULL));
	if (trusted)
		*end = near_end(&scan, reader, *end);
	begin = record_before(reader, *end);
	scan.cut = (PgraftCutRecord){0};
	found = read_records(reader, begin, end);
	if (!trusted)
		verified = *end;
	XLogReaderFree(reader);
	close_segment(&scan);
	list_free_deep(scan.history);
	*cut = scan.cut;
	return found;
}

/* The timeline from whose file a standby gets this segment.  A timeline's first segment includes the parent's part. */
static TimeLineID
timeline_of(List *history, XLogSegNo segment)
{
	ListCell *cell;

	foreach (cell, history)
	{
		const TimeLineHistoryEntry *entry = lfirst(cell);

		if (segment >= entry->begin / wal_segment_size)
			return entry->tli;
	}
	return 0;
}

XLogRecPtr
pgraft_wal_begin(void)
{
	List *history = readTimeLineHistory(GetWALInsertionTimeLine());
	DIR *directory = AllocateDir(XLOGDIR);
	XLogSegNo oldest = 0;
	struct dirent *file;

	while ((file = ReadDir(directory, XLOGDIR)) != NULL)
	{
		TimeLineID timeline;
		XLogSegNo segment;

		if (!IsXLogFileName(file->d_name))
			continue;
		XLogFromFileName(file->d_name, &timeline, &segment, wal_segment_size);
		if ((oldest == 0 || segment < oldest) && timeline == timeline_of(history, segment))
			oldest = segment;
	}
	FreeDir(directory);
	list_free_deep(history);
	return oldest * wal_segment_size;
}
