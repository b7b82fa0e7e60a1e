/*
 * data_directory.h
 *	  The promotion history, pg_control and position of a stopped data directory (safety.md R1, R2).
 */
#ifndef PGRAFT_DATA_DIRECTORY_H
#define PGRAFT_DATA_DIRECTORY_H

#include "core/types.h"
#include "tools/wal_files.h"

typedef struct PgraftData
{
	int n_entries;
	PgraftPromotion entries[PGRAFT_MAX_PROMOTIONS]; /* from pgraft.chain, oldest first; empty without the file */
	PgraftWalFiles wal;
	uint32_t timeline;			/* pg_control: newest timeline that may have changed pages; 0: unknown or damaged */
	uint64_t recovery_point;	/* pg_control: pages may have changes up to this LSN; 0: none */
	uint32_t recovery_timeline; /* the timeline of recovery_point */
	uint64_t redo;				/* pg_control: where recovery begins, unless there is a backup_label; 0: unknown */
	bool was_standby;			/* pg_control: the data last ran as a standby */
} PgraftData;

/* Returns false, with the reason in err, if pgraft.chain is damaged. */
extern bool pgraft_data_read(const char *directory, PgraftData *data, char *err, size_t err_size);

/* The timeline of the newest promotion; 1 before the first. */
extern uint32_t pgraft_data_newest_timeline(const PgraftData *data);

/* Returns the end of the valid WAL.  lsn is 0 if it is unknown. */
extern PgraftPosition pgraft_data_position(const PgraftData *data);

/* Fills report with end_lsn and the newest history entries. */
extern void pgraft_data_report(const PgraftData *data, uint64_t end_lsn, PgraftReport *report);

/*
 * Puts a restored backup on timeline 1, as initdb does, because no promotion of the new cluster led to any other
 * timeline (safety.md R17).  PostgreSQL must be shut down, and pg_resetwal must create new WAL before the next start.
 */
extern void pgraft_begin_first_timeline(const char *directory);

#endif
