/*
 * wal_directory.h
 *	  File operations in pg_wal while PostgreSQL is stopped.  A failure ends the program.
 */
#ifndef PGRAFT_WAL_DIRECTORY_H
#define PGRAFT_WAL_DIRECTORY_H

#include <limits.h>

#include "tools/data_directory.h"

#define TIMELINE_DIGITS 8
#define SEGMENT_DIGITS	24
#define HISTORY_ENDING	".history"

extern void pgraft_wal_sync(const PgraftData *data);
extern void pgraft_wal_path(const PgraftData *data, const char *name, char path[PATH_MAX + 256]);

/* A missing file is not an error. */
extern void pgraft_wal_remove(const PgraftData *data, const char *name);

/* Calls act for each history file in timeline order, until it returns false. */
extern void pgraft_wal_each_history(const PgraftData *data,
									bool (*act)(const PgraftData *data, const char *name, void *context),
									void *context);

/* Counts, and optionally removes, the segments whose names start with these eight digits. */
extern int pgraft_wal_segments_of(const PgraftData *data, const char *digits, bool remove);

#endif
