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
#include "replication/walreceiver.h"
#include "storage/fd.h"

#include "core/rejoin_file.h"
#include "net/clock.h"
#include "server/history.h"
#include "server/role_steps.h"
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
	XLogRecPtr furthest; /* page that was asked for */
	PgraftCutRecord cut;
} WalScan;

static void
close_segment(WalScan *scan)
{
	if (scan->fd >= 0)
		close(scan->fd);
	scan->fd = -1;
}

/* Returns -1 if there is no such file.  Any other failure must not pass for the end of WAL. */
static int
open_file(TimeLineID timeline, XLogSegNo segment)
{
	char path[MAXPGPATH];
	int fd;

	XLogFilePath(path, timeline, segment, wal_segment_size);
	fd = open(path, O_RDONLY | O_CLOEXEC | PG_BINARY);
	if (fd < 0 && errno != ENOENT)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not open WAL segment \"%s\": %m", path));
	return fd;
}

/* False if the file ends before the page does. */
static bool
read_block(int fd, char *buf, XLogRecPtr page)
{
	ssize_t size = pg_pread(fd, buf, XLOG_BLCKSZ, page % wal_segment_size);

	if (size < 0)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not read WAL at %X/%X: %m", LSN_FORMAT_ARGS(page)));
	return size == XLOG_BLCKSZ;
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

		if (!XLogRecPtrIsInvalid(entry->begin) && segment < entry->begin / wal_segment_size)
			continue;
		scan->fd = open_file(entry->tli, segment);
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
	scan->furthest = Max(scan->furthest, page);
	found = scan->fd >= 0 && read_block(scan->fd, buf, page);
	if (page % wal_segment_size == 0 && record < page && !(found && is_page_of(buf, page)))
		scan->cut = (PgraftCutRecord){.timeline = before, .page = page};
	return found ? XLOG_BLCKSZ : -1;
}

bool
pgraft_replay_has_begun(void)
{
	return !XLogRecPtrIsInvalid(GetXLogReplayRecPtr(NULL));
}

/*
 * The page's timeline decides, not the file's: RemoveNonParentXlogFiles() recycles a segment of an abandoned branch
 * under the new timeline, often with the number that it had.
 */
static bool
begins_segment(int fd, XLogSegNo segment, List *history)
{
	const XLogRecPtr begin = segment * wal_segment_size;
	PGAlignedXLogBlock block;

	return read_block(fd, block.data, begin) && is_page_of(block.data, begin) &&
		   ((const XLogPageHeaderData *) block.data)->xlp_tli == tliOfPointInHistory(begin, history);
}

static bool
continues_in(WalScan *scan, XLogSegNo segment)
{
	open_segment(scan, segment);
	return scan->fd >= 0 && begins_segment(scan->fd, segment, scan->history);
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

/* Reads pg_wal up to its next segment.  False if there is none left. */
static bool
next_segment(DIR *directory, TimeLineID *timeline, XLogSegNo *segment)
{
	struct dirent *file;

	while ((file = ReadDir(directory, XLOGDIR)) != NULL && !IsXLogFileName(file->d_name))
		continue;
	if (file != NULL)
		XLogFromFileName(file->d_name, timeline, segment, wal_segment_size);
	return file != NULL;
}

/*
 * The last segment with WAL of this history after the one in which the scan has stopped, or 0.  Only the last segment
 * can be torn, so there is one only if the scan has met damage.
 */
static XLogSegNo
last_segment_behind(const WalScan *scan)
{
	const XLogSegNo stopped = scan->furthest / wal_segment_size;
	DIR *directory = AllocateDir(XLOGDIR);
	XLogSegNo last = 0;
	TimeLineID timeline;
	XLogSegNo segment;

	while (next_segment(directory, &timeline, &segment))
	{
		int fd;

		if (segment <= Max(stopped, last) || !tliInHistory(timeline, scan->history) ||
			(fd = open_file(timeline, segment)) < 0)
			continue;
		if (begins_segment(fd, segment, scan->history))
			last = segment;
		close(fd);
	}
	FreeDir(directory);
	return last;
}

/*
 * The WAL receiver's flush position, if it lies behind the page at which the scan has stopped, or 0.  Only the same
 * segment counts: a request for a stream sets that position to the start of a segment without any WAL.
 */
static XLogRecPtr
flushed_behind(const WalScan *scan)
{
	TimeLineID timeline;
	const XLogRecPtr flushed = GetWalRcvFlushRecPtr(NULL, &timeline);

	if (timeline != scan->timeline || flushed / wal_segment_size != scan->furthest / wal_segment_size)
		return InvalidXLogRecPtr;
	return flushed / XLOG_BLCKSZ > scan->furthest / XLOG_BLCKSZ ? flushed : InvalidXLogRecPtr;
}

/* Moves the end to where the WAL behind the damage ends, or to the end of its last segment if that is unreadable too. */
static void
look_behind_damage(WalScan *scan, XLogReaderState *reader, PgraftWalEnd *wal)
{
	const XLogSegNo last = last_segment_behind(scan);
	const XLogRecPtr begin = last * wal_segment_size;
	const XLogRecPtr flushed = flushed_behind(scan);
	XLogRecPtr record;
	char *error;

	if (last == 0 && XLogRecPtrIsInvalid(flushed))
		return;
	if (access(PGRAFT_GIVE_UP_WAL_FILE, F_OK) == 0)
	{
		ereport(LOG,
				errmsg("pgraft: giving up the WAL behind the damage at %X/%X, as " PGRAFT_GIVE_UP_WAL_FILE " allows",
					   LSN_FORMAT_ARGS(wal->end)));
		return;
	}
	wal->damage = wal->end;
	wal->cut = (PgraftCutRecord){0};
	if (last == 0)
	{
		wal->end = flushed;
		wal->streamed = true;
		return;
	}
	wal->end = begin + wal_segment_size - 1;
	record = XLogFindNextRecord(reader, begin);
	if (XLogRecPtrIsInvalid(record))
		return;
	XLogBeginRead(reader, record);
	while (XLogReadRecord(reader, &error) != NULL)
		wal->end = reader->EndRecPtr;
}

void
pgraft_wal_withdraw_give_up(void)
{
	if (access(PGRAFT_GIVE_UP_WAL_FILE, F_OK) == 0)
		(void) durable_unlink(PGRAFT_GIVE_UP_WAL_FILE, ERROR);
}

static XLogReaderState *
begin_scan(WalScan *scan)
{
	XLogReaderState *reader = XLogReaderAllocate(wal_segment_size, NULL, XL_ROUTINE(.page_read = read_page), scan);

	if (reader == NULL)
		ereport(ERROR, errcode(ERRCODE_OUT_OF_MEMORY), errmsg("out of memory"));
	*scan = (WalScan){.history = readTimeLineHistory(pgraft_newest_timeline()), .fd = -1};
	return reader;
}

static void
end_scan(WalScan *scan, XLogReaderState *reader)
{
	XLogReaderFree(reader);
	close_segment(scan);
	list_free_deep(scan->history);
}

bool
pgraft_wal_end(bool trusted, bool whole, PgraftWalEnd *wal)
{
	static XLogRecPtr verified = InvalidXLogRecPtr; /* up to here; a standby's WAL only grows */
	WalScan scan;
	XLogReaderState *reader = begin_scan(&scan);
	XLogRecPtr begin;
	bool found;

	verified = Max(verified, GetXLogReplayRecPtr(NULL));
	*wal = (PgraftWalEnd){.end = trusted ? near_end(&scan, reader, verified) : verified};
	begin = record_before(reader, wal->end);
	scan.cut = (PgraftCutRecord){0};
	scan.furthest = begin;
	found = read_records(reader, begin, &wal->end);
	wal->cut = scan.cut;
	if (!trusted)
		verified = wal->end;
	if (found && !trusted && whole)
		look_behind_damage(&scan, reader, wal);
	end_scan(&scan, reader);
	return found;
}

PgraftWalEnd
pgraft_wal_written_end(void)
{
	WalScan scan;
	XLogReaderState *reader = begin_scan(&scan);
	PgraftWalEnd wal = {.end = GetXLogReplayRecPtr(NULL)};
	char *error;

	/* With that permission WAL ends at its first damage, so none may be skipped. */
	if (access(PGRAFT_GIVE_UP_WAL_FILE, F_OK) != 0)
		wal.end = near_end(&scan, reader, wal.end);
	scan.furthest = record_before(reader, wal.end);
	XLogBeginRead(reader, scan.furthest);
	while (XLogReadRecord(reader, &error) != NULL)
	{
		wal.end = Max(wal.end, reader->EndRecPtr);
		pgraft_note_progress();
	}
	look_behind_damage(&scan, reader, &wal);
	end_scan(&scan, reader);
	return wal;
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

static TimeLineID
current_timeline(void)
{
	TimeLineID replayed;

	if (!RecoveryInProgress())
		return GetWALInsertionTimeLine();
	(void) GetXLogReplayRecPtr(&replayed);
	return replayed;
}

XLogRecPtr
pgraft_wal_begin(void)
{
	List *history = readTimeLineHistory(current_timeline());
	DIR *directory = AllocateDir(XLOGDIR);
	XLogSegNo oldest = 0;
	TimeLineID timeline;
	XLogSegNo segment;

	while (next_segment(directory, &timeline, &segment))
		if ((oldest == 0 || segment < oldest) && timeline == timeline_of(history, segment))
			oldest = segment;
	FreeDir(directory);
	list_free_deep(history);
	return oldest * wal_segment_size;
}

/* How many bytes of records lie between the beginning of a segment and a later position. */
static uint64
record_bytes(XLogRecPtr begin, XLogRecPtr position)
{
	const uint64 size = position - begin;
	const uint64 pages = (size + XLOG_BLCKSZ - 1) / XLOG_BLCKSZ;
	const uint64 segments = (size + wal_segment_size - 1) / wal_segment_size;
	const uint64 headers = (pages - segments) * SizeOfXLogShortPHD + segments * SizeOfXLogLongPHD;

	return size > headers ? size - headers : 0;
}

/* False if the segment is gone, or was recycled. */
static bool
read_first_page(List *history, XLogSegNo segment, char *buf)
{
	const XLogRecPtr begin = segment * wal_segment_size;
	const int fd = open_file(timeline_of(history, segment), segment);
	bool found;

	if (fd < 0)
		return false;
	found = read_block(fd, buf, begin) && is_page_of(buf, begin);
	close(fd);
	return found;
}

/* A segment's header tells how much is left of the record that runs into it, so no record has to be read. */
XLogRecPtr
pgraft_wal_needed_after(XLogRecPtr received)
{
	List *history = readTimeLineHistory(current_timeline());
	PGAlignedXLogBlock block;
	const XLogPageHeaderData *header = (const XLogPageHeaderData *) block.data;
	XLogSegNo segment = (received - 1) / wal_segment_size;
	bool found;

	while ((found = read_first_page(history, segment, block.data)) &&
		   (header->xlp_info & XLP_FIRST_IS_CONTRECORD) != 0 &&
		   header->xlp_rem_len > record_bytes(segment * wal_segment_size, received))
		segment--;
	list_free_deep(history);
	return found ? segment * wal_segment_size : InvalidXLogRecPtr;
}
