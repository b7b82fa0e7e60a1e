/*
 * marks.h
 *	  How a server finds out that its volume was put back from a snapshot (safety.md R39).
 *
 * Nothing on the volume can show that, because all of it goes back together.  So a server counts on its disk, and its
 * peers remember the count.  A mark is sent only once it is durable.  If a peer recalls a mark that the disk lacks, the
 * disk has gone back; no kill or power cut can cause that.
 *
 * A restored server counts on, and would reach the recalled number again.  So each start of the Raft member begins a
 * run with a random id and a count of its own.  No clock is involved.
 */
#ifndef PGRAFT_MARKS_H
#define PGRAFT_MARKS_H

#include "core/bytes.h"
#include "core/types.h"

#define PGRAFT_MARK_RUNS  16 /* newest kept */
#define PGRAFT_MARK_BYTES 40
#define PGRAFT_MARKS_FILE_SIZE \
	(2 + PGRAFT_GROUP_SIZE - 1 + 16 + PGRAFT_MARK_RUNS * 16 + PGRAFT_MAX_NODES * PGRAFT_MARK_BYTES + 4)

typedef struct PgraftMark
{
	uint64_t joined_at; /* the log index that added the server; it grows whenever that id is added again */
	uint64_t series;	/* random; a server whose file is missing or damaged begins another */
	uint64_t run;		/* numbered from 1 */
	uint64_t run_id;	/* random */
	uint64_t count;		/* 0: no mark */
} PgraftMark;

typedef struct PgraftRun
{
	uint64_t id;
	uint64_t count;
} PgraftRun;

/* A server's own marks, and the newest of each peer.  They mean nothing outside their group. */
typedef struct PgraftMarks
{
	char group_id[PGRAFT_GROUP_SIZE];
	uint64_t series;
	uint64_t run;							/* the newest */
	PgraftRun runs[PGRAFT_MARK_RUNS];		/* by number, modulo their size */
	PgraftMark heard[PGRAFT_MAX_NODES + 1]; /* by node id */
} PgraftMarks;

/* Begins a run.  Marks that are not of this group are dropped first. */
extern void pgraft_marks_begin_run(PgraftMarks *marks, const char *group_id, uint64_t random);
extern void pgraft_marks_advance(PgraftMarks *marks);
extern PgraftMark pgraft_marks_newest(const PgraftMarks *marks, uint64_t joined_at);

/* Does a mark that a peer recalls of this server prove that its volume has gone back?  False if in doubt. */
extern bool pgraft_marks_went_back(const PgraftMarks *marks, uint64_t joined_at, const PgraftMark *recalled);

/* The file has PGRAFT_MARKS_FILE_SIZE bytes.  A damaged one is decoded as the marks of no group. */
extern void pgraft_marks_encode(const PgraftMarks *marks, uint8_t *file);
extern void pgraft_marks_decode(const uint8_t *file, PgraftMarks *marks);

extern void pgraft_put_mark(ByteWriter *w, const PgraftMark *mark);
extern void pgraft_get_mark(ByteReader *r, PgraftMark *mark);

#endif
