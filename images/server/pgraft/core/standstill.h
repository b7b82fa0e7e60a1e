/*
 * standstill.h
 *	  Notices a standby that neither receives nor replays WAL, and tells whether a clone would help.
 *
 * A clone starts at a new checkpoint, so it helps only if the WAL at the standby's position is missing or damaged.
 * That needs evidence: a standstill alone may be a blocked port, a full disk, a pause or one long record.
 */
#ifndef PGRAFT_STANDSTILL_H
#define PGRAFT_STANDSTILL_H

#include <stdbool.h>
#include <stdint.h>

typedef struct PgraftStandbyFacts
{
	uint64_t primary; /* end of the primary's WAL; 0 if it is not reachable */
	uint64_t received;
	uint64_t replayed;
	int64_t requested; /* changes when replay asks for a new stream */
	uint32_t failures; /* counts the streams that ended with an error of their own */
	bool wal_missing;  /* the last of those errors: the primary cannot read the WAL that was asked for */
	bool low_on_disk;
} PgraftStandbyFacts;

typedef enum PgraftStandstill
{
	PGRAFT_STANDSTILL_NONE = 0,
	PGRAFT_STANDSTILL_UNEXPLAINED, /* replay asks for no stream */
	PGRAFT_STANDSTILL_NO_STREAM,   /* streams fail, and a clone would fail too */
	PGRAFT_STANDSTILL_WAL_MISSING,
	PGRAFT_STANDSTILL_WAL_REJECTED /* replay itself ends every stream, as it does at an invalid record */
} PgraftStandstill;

/* All zero to begin. */
typedef struct PgraftStandstillWatch
{
	PgraftStandbyFacts seen; /* with the furthest positions */
	int64_t moved_ms;
	int64_t requested_ms; /* of the last request since it moved; 0: none */
	int quiet_requests;	  /* in a row, without a failure between them */
	bool failed;		  /* since it moved */
} PgraftStandstillWatch;

/* Call at least once a second. */
extern PgraftStandstill pgraft_standstill_update(PgraftStandstillWatch *watch, const PgraftStandbyFacts *facts,
												 int64_t now_ms);

extern bool pgraft_standstill_needs_clone(PgraftStandstill standstill);

#endif
