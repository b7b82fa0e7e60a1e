/*
 * timeline_files.h
 *	  PostgreSQL's history files of timelines, beside the promotion history of the data (safety.md R1).
 */
#ifndef PGRAFT_TIMELINE_FILES_H
#define PGRAFT_TIMELINE_FILES_H

#include "tools/data_directory.h"

/* One line: a timeline that was left, and where. */
typedef struct PgraftTimelineSwitch
{
	uint32_t timeline;
	uint64_t lsn;
} PgraftTimelineSwitch;

typedef struct PgraftTimelineFile
{
	uint32_t timeline;			 /* its own; 0: the name is none of a history */
	int n;						 /* 0 also where PostgreSQL would not understand it */
	PgraftTimelineSwitch *steps; /* oldest first */
} PgraftTimelineFile;

/* Of the timeline that the file is named after; 0: the name is none of a history. */
extern uint32_t pgraft_timeline_of_file(const char *name);

/* The caller frees its steps. */
extern PgraftTimelineFile pgraft_timeline_file_read(const PgraftData *data, const char *name);

/* The promotion that began this timeline; NULL: none that this data went through. */
extern const PgraftPromotion *pgraft_timeline_promotion(const PgraftData *data, uint32_t timeline);

/* Files of timelines that this data never was on go; those of its own that are missing are written. */
extern void pgraft_repair_timeline_files(const PgraftData *data);

#endif
