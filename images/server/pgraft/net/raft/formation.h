/*
 * formation.h
 *	  The files that record whether this server has Raft state and whether it may form a group (safety.md R4).
 *
 * All are in <data_dir>:
 *   promised            a second copy of the term, vote and log end in raft/ (promises.h)
 *   formed              raft/ is complete and belongs to this node; otherwise it is left from an interrupted formation
 *   formation.token     provisioned by the bootstrap; allows one formation from pgraft.initial_cluster
 *   formation.consumed  this server has formed or joined a group, and never forms one on its own again
 *   removed             the group removed this server, and its state is being cleared
 *   superseded          a recovery replaced this server's group; only an operator removes the file (succession.h)
 *   lineage             the last group of this server, and those that it replaced (succession.h)
 *   marks               a count that the peers remember, and theirs (mark_file.h)
 *   recover             the group is beyond repair; form a single-member group above the term in this file
 */
#ifndef PGRAFT_FORMATION_H
#define PGRAFT_FORMATION_H

#include "core/types.h"

typedef struct PgraftFormation
{
	char data_dir[1024];
	char raft_dir[1024];
	char formed_path[1024];
	char token_path[1024];
	char consumed_path[1024];
	char removed_path[1024];
	char recover_path[1024];
	char promised_path[1024];
	char superseded_path[1024];
	char lineage_path[1024];
	char marks_path[1024];
} PgraftFormation;

/* The contents of `formed`. */
typedef struct PgraftFormed
{
	int32_t node_id;
	uint64_t joined_at;				  /* the log index that added this server; 0: a founding member */
	char group_id[PGRAFT_GROUP_SIZE]; /* known before the log is applied; "": no id yet */
	bool joining;					  /* joined_at is not applied yet */
	bool promises;					  /* `promised` exists; older versions did not write it */
} PgraftFormed;

typedef enum PgraftFormationState
{
	PGRAFT_FORMATION_NONE = 0,
	PGRAFT_FORMATION_INTACT,
	PGRAFT_FORMATION_LOST,	  /* missing or damaged; err has the details */
	PGRAFT_FORMATION_UNKNOWN, /* unreadable; err has the reason */
} PgraftFormationState;

/* false: data_dir is too long. */
extern bool pgraft_formation_init(PgraftFormation *f, const char *data_dir);

extern PgraftFormationState pgraft_formation_read(const PgraftFormation *f, PgraftFormed *formed, char *err,
												  size_t err_size);
extern bool pgraft_formation_has_token(const PgraftFormation *f);

/* Creates an empty raft/ directory to bootstrap into. Functions that return int return 0 or an errno. */
extern int pgraft_formation_begin(const PgraftFormation *f);

/* Writes `formed`. Call once the contents of raft/ are durable. */
extern int pgraft_formation_commit(const PgraftFormation *f, const PgraftFormed *formed);

/*
 * Consumes the token. Without one (pgraft_init(), an invitation) it leaves the same marker, so that this server never
 * forms a group again.
 */
extern int pgraft_formation_consume(const PgraftFormation *f);
extern bool pgraft_formation_consumed(const PgraftFormation *f);

/* After this server's removal, discard() marks its state as void. clear() deletes it, and resumes after a crash. */
extern int pgraft_formation_discard(const PgraftFormation *f);
extern int pgraft_formation_clear(const PgraftFormation *f);

/* Has this server been a member, and is it none now? Other processes may ask too. */
extern bool pgraft_formation_is_former_member(const PgraftFormation *f);

/* The term in `recover`, 0 if there is no such file.  false, with err filled, if it cannot be read. */
extern bool pgraft_formation_recovery(const PgraftFormation *f, uint64_t *term, char *err, size_t err_size);
extern int pgraft_formation_recovered(const PgraftFormation *f);

#endif
