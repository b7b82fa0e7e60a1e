/*
 * data_directory.h
 *	  What a data directory says of itself while its PostgreSQL is stopped: its promotion history, and how far its data goes (safety.md R1, R2).
 */
#ifndef PGRAFT_DATA_DIRECTORY_H
#define PGRAFT_DATA_DIRECTORY_H

#include "core/types.h"
#include "tools/wal_files.h"

typedef struct PgraftData
{
	int n_entries;
	PgraftPromotion entries[PGRAFT_MAX_PROMOTIONS]; /* of pgraft.chain, oldest first; none without the file */
	PgraftWalFiles wal;
	uint32_t
		timeline; /* the newest that its pages may have changes of, by pg_control; 0: that cannot be believed, or does not say */
	uint64_t recovery_point;	/* that its pages may have changes up to, by pg_control; 0: nowhere */
	uint32_t recovery_timeline; /* of that */
} PgraftData;

/* false: pgraft.chain is damaged, with how in err. */
extern bool pgraft_data_read(const char *directory, PgraftData *data, char *err, size_t err_size);

/* The timeline of the newest promotion; 1 before the first. */
extern uint32_t pgraft_data_newest_timeline(const PgraftData *data);

/* lsn is 0 where it cannot be told. */
extern PgraftPosition pgraft_data_position(const PgraftData *data);

/* The newest links of its history, as a report carries them. */
extern void pgraft_data_report(const PgraftData *data, uint64_t end_lsn, PgraftReport *report);

#endif
