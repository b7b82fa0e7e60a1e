/*
 * wal_files.c
 *	  See wal_files.h.
 *
 * This follows PostgreSQL's xlogreader.c, which Debian does not ship as a library.  layout.c checks the offsets against
 * PostgreSQL's headers.  Preallocated and recycled segments have no valid record, because their page addresses do not
 * match.
 */
#include "tools/wal_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/text_parts.h"
#include "tools/layout.h"
#include "tools/log.h"

#define CRC32C_POLYNOMIAL UINT32_C(0x82F63B78)

static uint32_t crc_table[256];

static void
fill_crc_table(void)
{
	for (uint32_t i = 0; i < 256; i++)
	{
		uint32_t value = i;

		for (int bit = 0; bit < 8; bit++)
			value = value >> 1 ^ ((value & 1) != 0 ? CRC32C_POLYNOMIAL : 0);
		crc_table[i] = value;
	}
}

uint32_t
pgraft_crc32c(uint32_t crc, const uint8_t *bytes, size_t size)
{
	if (crc_table[1] == 0)
		fill_crc_table();
	crc = ~crc;
	for (size_t i = 0; i < size; i++)
		crc = crc_table[(crc ^ bytes[i]) & 0xFF] ^ crc >> 8;
	return ~crc;
}

typedef struct Reader
{
	const PgraftWalFiles *files;
	PgraftWalRange range;
	int fd; /* the open segment, or -1 */
	uint64_t segment;
	uint64_t at; /* LSN of the loaded page */
	uint8_t page[WAL_PAGE_SIZE];
} Reader;

static uint64_t
get(const uint8_t *bytes, int size)
{
	uint64_t value = 0;

	while (size-- > 0)
		value = value << 8 | bytes[size];
	return value;
}

static uint32_t
flags_of(const Reader *reader)
{
	return (uint32_t) get(reader->page + PAGE_INFO, 2);
}

static uint64_t
header_size(const Reader *reader)
{
	return (flags_of(reader) & PAGE_LONG_HEADER) != 0 ? LONG_HEADER_SIZE : SHORT_HEADER_SIZE;
}

/* Returns the remaining length of the record that continues from the previous page. */
static uint64_t
rest_of_record(const Reader *reader)
{
	return get(reader->page + PAGE_REST, 4);
}

static uint64_t
align(uint64_t at)
{
	return (at + 7) / 8 * 8;
}

void
pgraft_segment_name(const PgraftWalFiles *files, uint32_t timeline, uint64_t lsn, char name[25])
{
	const uint64_t per_4gb = (UINT64_C(1) << 32) / files->segment_size; /* segments per 4 GB of WAL */
	const uint64_t number = lsn / files->segment_size;

	(void) snprintf(name, 25, "%08X%08X%08X", timeline, (uint32_t) (number / per_4gb), (uint32_t) (number % per_4gb));
}

static void
open_segment(Reader *reader, uint64_t segment)
{
	char path[PATH_MAX + 32];
	char name[25];

	if (reader->fd >= 0)
		close(reader->fd);
	pgraft_segment_name(reader->files, reader->range.timeline, segment * reader->files->segment_size, name);
	(void) snprintf(path, sizeof path, "%s/%s", reader->files->directory, name);
	reader->fd = open(path, O_RDONLY | O_CLOEXEC);
	if (reader->fd < 0 && errno != ENOENT)
		pgraft_fail("could not open %s: %s; look at the volume's disk", path, strerror(errno));
	reader->segment = segment;
}

/* Returns false if the file ends before the page does.  An error must not pass for the end of WAL (safety.md R29). */
static bool
read_page(Reader *reader, uint64_t at)
{
	const ssize_t size = pread(reader->fd, reader->page, WAL_PAGE_SIZE, (off_t) (at % reader->files->segment_size));

	if (size < 0)
		pgraft_fail("could not read WAL at " PGRAFT_LSN_FORMAT " in %s: %s; look at the volume's disk",
					PGRAFT_LSN_ARGS(at), reader->files->directory, strerror(errno));
	return size == (ssize_t) WAL_PAGE_SIZE;
}

/* Returns false if the page is missing or its header does not match. */
static bool
load_page(Reader *reader, uint64_t at)
{
	const uint32_t size = reader->files->segment_size;

	if (reader->at == at)
		return true;
	reader->at = UINT64_MAX;
	if (at >= reader->range.limit)
		return false;
	if (reader->fd < 0 || reader->segment != at / size)
		open_segment(reader, at / size);
	if (reader->fd < 0 || !read_page(reader, at) || get(reader->page, 2) != PAGE_MAGIC ||
		get(reader->page + PAGE_POSITION, 8) != at || (at % size == 0) != (header_size(reader) == LONG_HEADER_SIZE))
		return false;
	reader->at = at;
	return true;
}

typedef struct Record
{
	uint64_t begin;
	uint64_t end;
	uint8_t header[RECORD_HEADER_SIZE];
	uint32_t check; /* running CRC of the bytes after the header */
} Record;

/* Consumes the next bytes of a record, of which `done` bytes are already consumed. */
static void
take_bytes(Record *record, uint64_t done, const uint8_t *bytes, uint64_t size)
{
	if (done < RECORD_HEADER_SIZE)
	{
		uint64_t missing = RECORD_HEADER_SIZE - done;
		uint64_t n = size < missing ? size : missing;

		memcpy(record->header + done, bytes, n);
		bytes += n;
		size -= n;
	}
	record->check = pgraft_crc32c(record->check, bytes, size);
}

static bool
is_valid(const Record *record, uint64_t previous)
{
	const uint64_t named = get(record->header + RECORD_PREVIOUS, 8);
	const uint32_t check = pgraft_crc32c(record->check, record->header, RECORD_CHECK);

	return check == get(record->header + RECORD_CHECK, 4) &&
		   (previous == 0 ? named < record->begin : named == previous);
}

static bool
is_switch(const Record *record)
{
	return record->header[RECORD_MANAGER] == 0 && (record->header[RECORD_INFO] & 0xF0) == SWITCH_RECORD;
}

/*
 * Reads the record at `at`, skipping a page header there.  previous is the start of the previous record, or 0 if
 * unknown.  Returns false if there is no valid record.  A record torn by a crash is skipped if the next page marks it
 * as overwritten.
 */
static bool
read_record(Reader *reader, uint64_t at, uint64_t previous, Record *record)
{
	const uint64_t in_page = at % WAL_PAGE_SIZE;
	uint64_t size;
	uint64_t done = 0;

	if (!load_page(reader, at - in_page))
		return false;
	if (in_page == 0)
		at += header_size(reader);
	if (at - reader->at < header_size(reader) ||
		(at - reader->at == header_size(reader) && (flags_of(reader) & PAGE_BEGINS_INSIDE) != 0))
		return false;
	size = get(reader->page + at % WAL_PAGE_SIZE, 4);
	if (size < RECORD_HEADER_SIZE)
		return false;
	*record = (Record){.begin = at};
	while (true)
	{
		const uint64_t capacity = reader->at + WAL_PAGE_SIZE - at;
		const uint64_t n = size - done < capacity ? size - done : capacity;

		take_bytes(record, done, reader->page + at % WAL_PAGE_SIZE, n);
		done += n;
		at += n;
		if (done == size)
			break;
		if (!load_page(reader, at))
			return false;
		if ((flags_of(reader) & PAGE_OVERWRITES) != 0)
			return read_record(reader, at, previous, record);
		if ((flags_of(reader) & PAGE_BEGINS_INSIDE) == 0 || rest_of_record(reader) != size - done)
			return false;
		at += header_size(reader);
	}
	record->end = align(at);
	if (is_switch(record))
		record->end +=
			(reader->files->segment_size - record->end % reader->files->segment_size) % reader->files->segment_size;
	return is_valid(record, previous);
}

/* Returns the start of the first record that begins on this page or later, or 0. */
static uint64_t
first_record(Reader *reader, uint64_t page)
{
	while (load_page(reader, page))
	{
		uint64_t rest = (flags_of(reader) & PAGE_BEGINS_INSIDE) != 0 ? align(rest_of_record(reader)) : 0;

		if (rest < WAL_PAGE_SIZE - header_size(reader))
			return page + header_size(reader) + rest;
		page += WAL_PAGE_SIZE;
	}
	return 0;
}

PgraftRecords
pgraft_wal_records(const PgraftWalFiles *files, PgraftWalRange range)
{
	Reader *reader = pgraft_resize(NULL, sizeof(Reader));
	PgraftRecords records = {0};
	Record record;
	uint64_t at;

	*reader = (Reader){.files = files, .range = range, .fd = -1, .at = UINT64_MAX};
	at = first_record(reader, range.from - range.from % WAL_PAGE_SIZE);
	while (at != 0 && records.last < range.enough && read_record(reader, at, records.last, &record))
	{
		records = (PgraftRecords){.last = record.begin, .end = record.end};
		at = record.end;
	}
	if (reader->fd >= 0)
		close(reader->fd);
	free(reader);
	return records;
}

/* Gets a segment's start LSN from its name.  Returns false unless it is a segment of this timeline. */
static bool
position_of(const PgraftWalFiles *files, uint32_t timeline, const char *name, uint64_t *lsn)
{
	const uint64_t per_4gb = (UINT64_C(1) << 32) / files->segment_size;
	char expected[25];
	char high[9];
	const char *text = high;
	const char *low = name + 16;
	uint64_t number;
	uint64_t rest;

	if (strlen(name) != 24)
		return false;
	memcpy(high, name + 8, 8);
	high[8] = '\0';
	if (!pgraft_take_number(&text, 16, UINT32_MAX, &number) || !pgraft_take_number(&low, 16, per_4gb - 1, &rest))
		return false;
	*lsn = (number * per_4gb + rest) * files->segment_size;
	pgraft_segment_name(files, timeline, *lsn, expected);
	return strcmp(name, expected) == 0;
}

typedef struct Positions
{
	uint64_t *lsn;
	size_t n;
} Positions;

static int
compare_newest_first(const void *a, const void *b)
{
	const uint64_t left = *(const uint64_t *) a;
	const uint64_t right = *(const uint64_t *) b;

	return (left < right) - (left > right);
}

/* Returns the start LSNs of the timeline's segments, newest first.  The caller frees them. */
static Positions
list_segments(const PgraftWalFiles *files, uint32_t timeline)
{
	DIR *directory = opendir(files->directory);
	const struct dirent *entry;
	Positions positions = {0};
	size_t capacity = 0;
	uint64_t lsn;

	while (directory != NULL && (entry = readdir(directory)) != NULL)
	{
		if (!position_of(files, timeline, entry->d_name, &lsn))
			continue;
		if (positions.n == capacity)
		{
			capacity = capacity * 2 + 64;
			positions.lsn = pgraft_resize(positions.lsn, capacity * sizeof *positions.lsn);
		}
		positions.lsn[positions.n++] = lsn;
	}
	if (directory != NULL)
		closedir(directory);
	if (positions.n > 0)
		qsort(positions.lsn, positions.n, sizeof *positions.lsn, compare_newest_first);
	return positions;
}

static PgraftRecords
records_from(const PgraftWalFiles *files, uint32_t timeline, uint64_t lsn)
{
	PgraftWalRange range = {.timeline = timeline, .from = lsn, .limit = UINT64_MAX, .enough = UINT64_MAX};

	return pgraft_wal_records(files, range);
}

uint64_t
pgraft_timeline_end(const PgraftWalFiles *files, uint32_t timeline)
{
	PgraftRecords records = {0};
	Positions segments;
	size_t i;

	if (files->segment_size == 0)
		return 0;
	segments = list_segments(files, timeline);
	for (i = 0; i < segments.n && records.last == 0; i++)
		records = records_from(files, timeline, segments.lsn[i]);

	/*
	 * The segment's first record may be a stale one, exactly where the WAL ends.  Reading from the previous segment
	 * detects that by the record's back pointer.
	 */
	if (records.last != 0 && i < segments.n)
	{
		PgraftRecords linked = records_from(files, timeline, segments.lsn[i]);

		if (linked.end >= segments.lsn[i - 1])
			records = linked;
	}
	free(segments.lsn);
	return records.end;
}
