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

/* How much a transaction has written, in bytes. */
typedef struct PgraftWriting
{
	uint64_t total;
	uint64_t with_room; /* the total when the disk was last seen to have room */
} PgraftWriting;

/* The bytes that are to stay free on a disk of that size.  images/server/node/volume/disk.sh has the same rule for clones. */
extern int64_t pgraft_room_reserve(uint64_t disk_size);

/*
 * What a server will have to spare once it has stored and replayed the WAL up to wal_end.  A byte of that WAL is taken
 * to become `expansion` bytes of data.
 */
extern int64_t pgraft_room_left(const PgraftRoom *room, uint64_t wal_end, unsigned expansion);

/* Is this voter short of room, while the voters that confirm commits and have room are no majority? */
extern bool pgraft_room_is_needed(const PgraftRooms *rooms, const PgraftVoterRoom *voter, unsigned expansion);

/*
 * What is left on the fullest standby of the majority that has the most room.  If too few standbys confirm commits, it
 * is the fullest of those that do.  Without any standby it is PGRAFT_ROOM_UNKNOWN.
 */
extern int64_t pgraft_room_of_standbys(const PgraftRooms *rooms, int32_t primary);

/* Must this transaction fail, given what is left beyond the reserve of a disk to which it writes?  Updates *writing. */
extern bool pgraft_room_is_overdrawn(PgraftWriting *writing, int64_t left);

/* How long a statement may write before the disks have to be looked at again. */
extern int pgraft_room_check_ms(const PgraftRooms *rooms, int64_t spare_here);

#endif
