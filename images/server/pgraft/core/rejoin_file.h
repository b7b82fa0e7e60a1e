/*
 * rejoin_file.h
 *	  The format of <pgraft.data_dir>/rejoin: a pending rewind or clone, and the last known position (safety.md R3).
 *
 * The role worker writes the file before it stops the server.  The entry point does the work and records its progress.
 * The role worker removes the file once the new data has reached the position that the primary had when the work began.
 * Until then the server reports its last known position.
 *
 * The lines are "key value", in any order.  An unknown key is an error.
 */
#ifndef PGRAFT_REJOIN_FILE_H
#define PGRAFT_REJOIN_FILE_H

#include "core/types.h"

#define PGRAFT_REJOIN_TEXT_SIZE 4096

typedef enum PgraftRejoinState
{
	PGRAFT_REJOIN_REQUESTED = 1, /* the data is untouched */
	PGRAFT_REJOIN_WORKING,		 /* the data may be half written, and must not be started */
	PGRAFT_REJOIN_DONE			 /* new data, not complete yet */
} PgraftRejoinState;

typedef struct PgraftRejoin
{
	bool clone; /* otherwise rewind */
	PgraftRejoinState state;
	bool incomplete; /* the old data was already incomplete, from an unfinished rejoin */
	int32_t node_id; /* the primary; 0 if none is known */
	char host[PGRAFT_ADDRESS_SIZE];
	uint16_t port; /* the primary's PostgreSQL port */
	uint64_t term; /* the term of the primary's promotion */
	uint64_t until_lsn;
	PgraftReport old; /* position of the old data; term is not in the file */
} PgraftRejoin;

/* Returns the length written (without NUL), or 0 if it does not fit. */
extern size_t pgraft_rejoin_format(const PgraftRejoin *rejoin, char *buf, size_t size);

/* Returns false, with a reason in err, if the text is malformed. */
extern bool pgraft_rejoin_parse(const char *text, PgraftRejoin *rejoin, char *err, size_t err_size);

/* R29: in the data directory.  Instead of a rejoin, WAL may end at damage, which gives up the writes behind it. */
#define PGRAFT_GIVE_UP_WAL_FILE "pgraft.give_up_wal"

#endif
