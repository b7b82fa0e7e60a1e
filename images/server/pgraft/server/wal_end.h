/*
 * wal_end.h
 *	  Where the valid WAL on this server's disk ends (safety.md R2).
 */
#ifndef PGRAFT_WAL_END_H
#define PGRAFT_WAL_END_H

#include <stdbool.h>

#include "access/xlogdefs.h"

/* Until replay has begun, shared memory does not have this server's position. */
extern bool pgraft_replay_has_begun(void);

/* A record that is cut off at a segment boundary. */
typedef struct PgraftCutRecord
{
	TimeLineID timeline;
	XLogRecPtr page; /* first page of the next segment; 0: no record is cut off */
} PgraftCutRecord;

typedef struct PgraftWalEnd
{
	XLogRecPtr end;
	XLogRecPtr damage; /* where WAL stops being readable, if that is before end; otherwise 0 */
	bool streamed;	   /* the damage lies in the last segment that was streamed since the start */
	PgraftCutRecord cut;
} PgraftWalEnd;

/*
 * Finds the end of the last complete record on disk.  Reads from the replay position and, like recovery, takes each
 * segment from the newest timeline that has it.  Call only in recovery, after replay has begun, and while no WAL
 * receiver runs.
 *
 * The scan can take seconds after bulk writes, so each call reads briefly and returns false until the end is found.
 * With `trusted`, only the last segments are read.  Earlier damage then goes unnoticed, so no election may depend on
 * the result.  After a rewind WAL has gaps until it is fetched, so only `whole` data may be trusted, and only there is a
 * gap reported as damage.
 */
extern bool pgraft_wal_end(bool trusted, bool whole, PgraftWalEnd *wal);

/*
 * How far whole data has written WAL, also behind damage, unless the operator has given that up.  Call it when
 * pgraft_wal_end() may be called.  It reads only the last segments, so `damage` is set only where a `trusted` scan stops.
 */
extern PgraftWalEnd pgraft_wal_written_end(void);

/* Withdraws the operator's permission to give up WAL behind damage: it holds for one promotion or one primary. */
extern void pgraft_wal_withdraw_give_up(void);

/* Beginning of the oldest segment in pg_wal, of whatever timeline; 0 if there is none. */
extern XLogRecPtr pgraft_wal_begin(void);

/*
 * On the primary: the beginning of the oldest segment that a standby may ask for once it has received the WAL before this
 * position.  That is the segment with the last byte of it, or the one where a record begins that it has only in part.
 * 0 if this server does not have that segment.
 */
extern XLogRecPtr pgraft_wal_needed_after(XLogRecPtr received);

#endif
