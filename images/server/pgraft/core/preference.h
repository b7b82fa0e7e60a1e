/*
 * preference.h
 *	  The preferred primaries in the replicated state, and what the log says of the returns to them (safety.md R43).
 *
 * While no server is preferred, all fields are zero.  Entries, snapshots and messages then have their earlier formats,
 * which servers of an older version can read.
 */
#ifndef PGRAFT_PREFERENCE_H
#define PGRAFT_PREFERENCE_H

#include "core/codec.h"
#include "core/reach.h"

#define PGRAFT_PREFERENCE_KEY  "preferred_primary"
#define PGRAFT_PREFERENCE_HINT "It is node ids with commas between them, such as 1,2, or empty for none."

/* Holds all ids with their commas, and the NUL. */
#define PGRAFT_PREFERENCE_SIZE (2 * PGRAFT_MAX_NODES)

/* The wait doubles with each counted return, so it ends at about an hour. */
#define PGRAFT_MOST_RETURNS 6

typedef struct PgraftPreference
{
	PgraftNodeSet nodes;
	bool rests;				   /* a manual switchover has made another server the primary */
	uint8_t returns;		   /* those begun since a preferred server last led for ten minutes */
	PgraftTransferCause cause; /* of the newest TRANSFER, until the next record */
	int64_t since_ms;		   /* Unix time of the last record, or of the setting */
} PgraftPreference;

/* Reads ids that commas separate, or "" for none. */
extern bool pgraft_preference_parse(const char *text, PgraftNodeSet *nodes);
extern void pgraft_preference_format(PgraftNodeSet nodes, char text[PGRAFT_PREFERENCE_SIZE]);

extern bool pgraft_is_preferred(const PgraftPreference *preference, int32_t node_id);

/* Could the log have led to it? */
extern bool pgraft_preference_valid(const PgraftPreference *preference);

/* For the state machine.  Setting it, even to the same servers, ends a rest and forgets the returns. */
extern bool pgraft_preference_set(PgraftPreference *preference, const PgraftEntry *config);
extern void pgraft_preference_transferred(PgraftPreference *preference, const PgraftEntry *transfer);
extern void pgraft_preference_promoted(PgraftPreference *preference, int32_t former, const PgraftEntry *record);

#endif
