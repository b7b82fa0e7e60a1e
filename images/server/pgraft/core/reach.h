/*
 * reach.h
 *	  The picture of the network: which server reaches which, on the Raft port and on PostgreSQL's (safety.md R37).
 *
 * Each server measures one row, as the side that dials.  A zeroed picture knows nothing.  A server that reports nothing,
 * because it is down, cut off from all, or of a version without rows, is unknown and not apart.
 *
 * The picture is some seconds old, so it may choose among servers and warn, but no promotion depends on it.
 */
#ifndef PGRAFT_REACH_H
#define PGRAFT_REACH_H

#include "core/types.h"

typedef enum PgraftReach
{
	PGRAFT_REACH_UNKNOWN = 0,
	PGRAFT_REACH_YES = 1,
	PGRAFT_REACH_NO = 2
} PgraftReach;

typedef enum PgraftPort
{
	PGRAFT_PORT_RAFT = 0,
	PGRAFT_PORT_POSTGRES,
	PGRAFT_N_PORTS
} PgraftPort;

/* A set of node ids. */
typedef uint16_t PgraftNodeSet;

#define PGRAFT_NODE(node_id) ((PgraftNodeSet) (1u << (node_id)))

typedef struct PgraftReachRow
{
	bool known;		 /* false: no recent row, and the other fields are zero */
	bool hung;		 /* a process that a login, a commit or a promotion needs makes no progress */
	bool voter_only; /* pgraft-voter runs instead of PostgreSQL */
	uint8_t reaches[PGRAFT_N_PORTS][PGRAFT_MAX_NODES + 1]; /* PgraftReach, by port and the node id that it dials */
} PgraftReachRow;

typedef struct PgraftPicture
{
	PgraftReachRow rows[PGRAFT_MAX_NODES + 1]; /* by node id */
} PgraftPicture;

/* Does `from` reach this port of `to`?  NO also if `to` is down. */
extern PgraftReach pgraft_reach(const PgraftPicture *picture, int32_t from, int32_t to, PgraftPort port);

/* Is the link broken: does `to` run and listen on this port, and yet `from` does not reach it? */
extern bool pgraft_reach_apart(const PgraftPicture *picture, int32_t from, int32_t to, PgraftPort port);

/* Can the two exchange Raft messages?  Each sends on a connection that it dialled, so that takes both directions. */
extern PgraftReach pgraft_reach_talks(const PgraftPicture *picture, int32_t a, int32_t b);

/* Could `standby` follow `primary`: do they talk, and does it reach the primary's PostgreSQL? */
extern PgraftReach pgraft_reach_follows(const PgraftPicture *picture, int32_t standby, int32_t primary);

extern bool pgraft_reach_hung(const PgraftPicture *picture, int32_t node_id);

#endif
