/*
 * room.c
 *	  See room.h.
 */
#include "core/room.h"

#define MEGABYTE INT64_C(1048576)

#define LEAST_RESERVE (128 * MEGABYTE)
#define MOST_RESERVE  (512 * MEGABYTE)

/* What a transaction may write to a disk that is short of room.  It gets the least when the reserve is used up. */
#define MOST_ALLOWANCE	(16 * MEGABYTE)
#define LEAST_ALLOWANCE MEGABYTE

/* A transaction that has written this much gets the least allowance, so it fails before the smaller ones do. */
#define HEAVY_BYTES (128 * MEGABYTE)

/* More than one statement writes on a fast disk, with its WAL. */
#define FASTEST_BYTES_PER_MS (4 * MEGABYTE)
#define SHORTEST_CHECK_MS	 20
#define LONGEST_CHECK_MS	 1000

/* No real backlog is larger.  The limit keeps the positions in a peer's message from overflowing a sum. */
#define LARGEST_BACKLOG (INT64_C(1) << 48)
#define MOST_EXPANSION	1024

static int64_t
clamp(int64_t value, int64_t least, int64_t most)
{
	return value < least ? least : value > most ? most : value;
}

static int64_t
backlog(uint64_t position, uint64_t wal_end)
{
	if (position >= wal_end)
		return 0;
	return wal_end - position > (uint64_t) LARGEST_BACKLOG ? LARGEST_BACKLOG : (int64_t) (wal_end - position);
}

int64_t
pgraft_room_reserve(uint64_t disk_size)
{
	return clamp((int64_t) (disk_size / 20), LEAST_RESERVE, MOST_RESERVE);
}

int64_t
pgraft_room_left(const PgraftRoom *room, uint64_t wal_end, unsigned expansion)
{
	return clamp(room->spare, -PGRAFT_ROOM_UNKNOWN, PGRAFT_ROOM_UNKNOWN) - backlog(room->received, wal_end) -
		   backlog(room->replayed, wal_end) * clamp(expansion, 1, MOST_EXPANSION);
}

bool
pgraft_room_is_needed(const PgraftRooms *rooms, const PgraftVoterRoom *voter, unsigned expansion)
{
	int roomy = 0;

	for (int i = 0; i < rooms->n_voters; i++)
		roomy += rooms->voters[i].confirms && pgraft_room_left(&rooms->voters[i].room, rooms->wal_end, expansion) >= 0;
	return roomy <= rooms->n_voters / 2 && pgraft_room_left(&voter->room, rooms->wal_end, expansion) < 0;
}

int64_t
pgraft_room_of_standbys(const PgraftRooms *rooms, int32_t primary)
{
	int64_t lefts[PGRAFT_MAX_NODES]; /* in descending order */
	int n = 0;

	for (int i = 0; i < rooms->n_voters; i++)
	{
		const PgraftVoterRoom *voter = &rooms->voters[i];
		const int64_t left = pgraft_room_left(&voter->room, rooms->wal_end, 1);
		int place;

		if (voter->node_id == primary || !voter->confirms)
			continue;
		for (place = n++; place > 0 && lefts[place - 1] < left; place--)
			lefts[place] = lefts[place - 1];
		lefts[place] = left;
	}
	if (n > rooms->n_voters / 2)
		n = rooms->n_voters / 2;
	return n == 0 ? PGRAFT_ROOM_UNKNOWN : lefts[n - 1];
}

bool
pgraft_room_is_overdrawn(PgraftWriting *writing, int64_t left)
{
	const int64_t allowance = writing->total >= (uint64_t) HEAVY_BYTES
								  ? LEAST_ALLOWANCE
								  : clamp(MOST_ALLOWANCE + left / 8, LEAST_ALLOWANCE, MOST_ALLOWANCE);

	if (left >= 0)
		writing->with_room = writing->total;
	return writing->total >= writing->with_room + (uint64_t) allowance;
}

int
pgraft_room_check_ms(const PgraftRooms *rooms, int64_t spare_here)
{
	int64_t ms = clamp(spare_here / FASTEST_BYTES_PER_MS, SHORTEST_CHECK_MS, LONGEST_CHECK_MS);

	for (int i = 0; i < rooms->n_voters; i++)
		ms = clamp(pgraft_room_left(&rooms->voters[i].room, rooms->wal_end, 1) / FASTEST_BYTES_PER_MS,
				   SHORTEST_CHECK_MS, ms);
	return (int) ms;
}
