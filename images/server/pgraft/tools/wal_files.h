/*
 * wal_files.h
 *	  Finds the valid WAL in a stopped data directory (safety.md R2).
 */
#ifndef PGRAFT_WAL_FILES_H
#define PGRAFT_WAL_FILES_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct PgraftWalFiles
{
	char directory[PATH_MAX]; /* pg_wal */
	uint32_t segment_size;	  /* bytes; 0: unknown, so no WAL can be read */
} PgraftWalFiles;

/* A run of consecutive valid records. */
typedef struct PgraftRecords
{
	uint64_t last; /* start of the last record; 0: no records */
	uint64_t end;  /* end of the last record */
} PgraftRecords;

typedef struct PgraftWalRange
{
	uint32_t timeline; /* read only this timeline's files */
	uint64_t from;	   /* start at the first record that begins on this page or later */
	uint64_t limit;	   /* read no page at or after this LSN */
	uint64_t enough;   /* stop after the first record that begins at or after this LSN */
} PgraftWalRange;

extern PgraftRecords pgraft_wal_records(const PgraftWalFiles *files, PgraftWalRange range);

/* Returns the end of the last valid record in this timeline's files, or 0. */
extern uint64_t pgraft_timeline_end(const PgraftWalFiles *files, uint32_t timeline);

/* The name of the segment that lsn is in: 24 digits and the NUL. */
extern void pgraft_segment_name(const PgraftWalFiles *files, uint32_t timeline, uint64_t lsn, char name[25]);

/* The CRC-32C of WAL records and pg_control.  crc is that of the preceding bytes, or 0 at the start. */
extern uint32_t pgraft_crc32c(uint32_t crc, const uint8_t *bytes, size_t size);

#endif
