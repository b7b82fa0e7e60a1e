/*
 * vacuum_counters.h
 *	  The counters in PostgreSQL's statistics by which autovacuum chooses its tables.
 *
 * They are not replicated, and a crash discards them.  counter_sweep.h has the work that estimates them again.
 */
#ifndef PGRAFT_VACUUM_COUNTERS_H
#define PGRAFT_VACUUM_COUNTERS_H

#include "utils/relcache.h"

typedef struct PgraftVacuumCounters
{
	int64 live;
	int64 dead;
	int64 inserted_since_vacuum;
	int64 changed_since_analysis;
} PgraftVacuumCounters;

/* Role worker, on each tick of a following standby: once clears what this server has counted as an earlier primary. */
extern void pgraft_counters_forget(void);

/* Whether PostgreSQL has counted all changes since the table's last vacuum and its last analysis. */
extern bool pgraft_counters_are_complete(Relation table);

/* Raises the table's incomplete counters to the estimate.  The caller holds a lock on the table. */
extern void pgraft_counters_raise(Relation table, const PgraftVacuumCounters *estimate);

#endif
