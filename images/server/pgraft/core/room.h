/*
 * room.h
 *	  Decides when a disk is short of room, and which statement has to fail then (safety.md R52).
 *
 * The functions take no lock and allocate nothing, so a signal handler may call them.
 */
#ifndef PGRAFT_ROOM_H
#define PGRAFT_ROOM_H

#include "core/types.h"

/* What a server has measured of its own disk. */
typedef struct PgraftRoom
{
	int64_t spare;	   /* free bytes beyond its reserve; negative once it has reached the reserve */
	uint64_t received; /* the end of the WAL that is on this disk */
	uint64_t replayed; /* the end of the WAL whose changes are on this disk */
	int64_t reserve;   /* 0 if the server does not say; the smallest reserve is then assumed */
} PgraftRoom;

typedef struct PgraftVoterRoom
{
	int32_t node_id;
	bool confirms; /* it is the primary, or it streams with complete data */
	PgraftRoom room;
} PgraftVoterRoom;

/* A voter that has not reported its room lately has this much to spare. */
#define PGRAFT_ROOM_UNKNOWN (INT64_MAX / 4)

typedef struct PgraftRooms
{
	uint64_t wal_end; /* on the primary, as far as this server knows */
	int n_voters;
	PgraftVoterRoom voters[PGRAFT_MAX_NODES];
} PgraftRooms;

/* The amounts of free space at which something stops, from the highest to the lowest. */
typedef enum PgraftRoomLine
{
	PGRAFT_RESERVE,	 /* large transactions fail */
	PGRAFT_FLOOR,	 /* half of the reserve: all writes fail */
	PGRAFT_LAST_ROOM /* a quarter of the reserve: it is kept for statements that drop something */
} PgraftRoomLine;

/* How one disk compares with a line, in bytes. */
typedef struct PgraftRoomCount
{
	int32_t node_id; /* 0: no disk counts */
	PgraftRoomLine line;
	int64_t free;
	bool may_have_more; /* its reserve is unknown, and so is the exact free space */
	int64_t backlog;	/* what it has yet to store and to replay */
	int64_t kept;		/* the line */
	int64_t left;		/* free - backlog - kept */
} PgraftRoomCount;

/* A transaction's WAL, and the size of the new pages that it describes.  Those may be larger, as with wal_compression. */
typedef struct PgraftGrowth
{
	uint64_t wal;
	uint64_t pages;
} PgraftGrowth;

#define PGRAFT_NO_GROWTH ((PgraftGrowth){0, 0})

/* How much a transaction has written, in bytes. */
typedef struct PgraftWriting
{
	uint64_t total;
	uint64_t with_room; /* the total when the disk was last seen to have room */
} PgraftWriting;

/* The bytes that are to stay free on a disk of that size.  images/server/node/volume/disk.sh has the same rule for clones. */
extern int64_t pgraft_room_reserve(uint64_t disk_size);

/* What a voter will have left once it has stored and replayed the WAL up to wal_end, part of which is `own`. */
extern PgraftRoomCount pgraft_room_count(const PgraftVoterRoom *voter, uint64_t wal_end, PgraftRoomLine line,
										 PgraftGrowth own);

/* Is this voter inside its reserve, while the voters that confirm commits and have room are no majority? */
extern bool pgraft_room_is_needed(const PgraftRooms *rooms, const PgraftVoterRoom *voter);

/*
 * The fullest standby of the majority that has the most room.  If too few standbys confirm commits, the majority also
 * needs some of the others, as far as their room is known.
 */
extern PgraftRoomCount pgraft_room_of_standbys(const PgraftRooms *rooms, int32_t primary, PgraftRoomLine line,
											   PgraftGrowth own);

/* The same for the floor or the last room, but with the primary's own disk. */
extern PgraftRoomCount pgraft_room_of_cluster(const PgraftRooms *rooms, int32_t primary, PgraftRoomLine line);

/* Must this transaction fail, given how a disk to which it writes compares with its reserve?  Updates *writing. */
extern bool pgraft_room_is_overdrawn(PgraftWriting *writing, const PgraftRoomCount *disk);

/*
 * How much room above the floor a stopped subscription waits for.  at_begin and at_stop are that room when its
 * unfinished transaction began and when it was stopped, after it had written `written` bytes.
 */
extern int64_t pgraft_room_to_resume(int64_t at_begin, int64_t at_stop, uint64_t written);

/* How long a statement may write before the disks have to be looked at again. */
extern int pgraft_room_check_ms(const PgraftRooms *rooms, int64_t spare_here);

#endif
