/*
 * table_sample.h
 *	  Estimates autovacuum's counters of one table from a sample of its pages.
 */
#ifndef PGRAFT_TABLE_SAMPLE_H
#define PGRAFT_TABLE_SAMPLE_H

#include "utils/relcache.h"

#include "server/vacuum_counters.h"

typedef struct PgraftSample PgraftSample;

/* Allocates the sample in the current memory context.  Reads no page of the table yet. */
extern PgraftSample *pgraft_sample_begin(Relation table);

/* False if the table has got another file since the sample began. */
extern bool pgraft_sample_fits(const PgraftSample *sample, Relation table);

/*
 * Reads pages until the sample is complete (true) or the time has come (false).  The caller holds a lock on the table,
 * and may release it between two calls.  No page is changed, and no code of the table's owner runs.
 */
extern bool pgraft_sample_advance(PgraftSample *sample, Relation table, int64 until_ms);

/* The estimate of a complete sample. */
extern PgraftVacuumCounters pgraft_sample_counters(const PgraftSample *sample);

#endif
