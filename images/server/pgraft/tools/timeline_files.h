/*
 * timeline_files.h
 *	  Keeps PostgreSQL's timeline history files consistent with the promotion history (safety.md R1).
 */
#ifndef PGRAFT_TIMELINE_FILES_H
#define PGRAFT_TIMELINE_FILES_H

#include "tools/data_directory.h"

/* One line of a history file: a timeline and the LSN at which it ended. */
typedef struct PgraftTimelineSwitch
{
	uint32_t timeline;
	uint64_t lsn;
} PgraftTimelineSwitch;

typedef struct PgraftTimelineFile
{
	uint32_t timeline;			 /* from the file name; 0: not a history file */
	int n;						 /* 0 also if the file is malformed */
	PgraftTimelineSwitch *steps; /* oldest first */
} PgraftTimelineFile;

/* Returns the timeline in the name of a history file, or 0 for any other name. */
extern uint32_t pgraft_timeline_of_file(const char *name);

/* Reads a history file in pg_wal.  The caller frees steps. */
extern PgraftTimelineFile pgraft_timeline_file_read(const PgraftData *data, const char *name);

/* Returns the history entry that began this timeline, or NULL. */
extern const PgraftPromotion *pgraft_timeline_promotion(const PgraftData *data, uint32_t timeline);

/* Is the timeline older than the oldest entry that the promotion history still has? */
extern bool pgraft_timeline_is_forgotten(const PgraftData *data, uint32_t timeline);

/*
 * Removes the history files of timelines that this data was never on, and writes the missing ones.  Returns false if one
 * that recovery needs cannot be told.  The data must not start then: it would report less than it has confirmed.
 */
extern bool pgraft_repair_timeline_files(const PgraftData *data);

#endif
