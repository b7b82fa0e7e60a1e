/*
 * room.c
 *	  See room.h.
 */
#include "core/room.h"

#define MEGABYTE INT64_C(1048576)

#define LEAST_RESERVE (128 * MEGABYTE)
#define MOST_RESERVE  (512 * MEGABYTE)

/* A primary transfers leadership at 48 MB (server/disk_space.c).  While another server can take over, it gets there. */
#define FLOOR_BEFORE_TRANSFER	  (40 * MEGABYTE)
#define LAST_ROOM_BEFORE_TRANSFER (32 * MEGABYTE)

/* A subscription that went on right at the floor would take each megabyte that becomes free from the applications. */
#define RESUME_MARGIN (32 * MEGABYTE)

/* What a transaction may write to a disk that is short of room.  It gets the least at the floor. */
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

/* Only the transaction's own part of the backlog is known to grow.  The rest may be anybody's, and counts once. */
static int64_t
growth_of(PgraftGrowth own, int64_t unreplayed)
{
	if (own.pages <= own.wal || own.wal == 0)
		return 0;
	if ((uint64_t) unreplayed >= own.wal)
		return (int64_t) (own.pages - own.wal);
	return (int64_t) ((double) (own.pages - own.wal) * (double) unreplayed / (double) own.wal);
}

PgraftRoomCount
pgraft_room_count(const PgraftVoterRoom *voter, uint64_t wal_end, PgraftRoomLine line, PgraftGrowth own)
{
	const int64_t reserve = clamp(voter->room.reserve, LEAST_RESERVE, MOST_RESERVE);
	const int64_t unreplayed = backlog(voter->room.replayed, wal_end);
	PgraftRoomCount count = {
		.node_id = voter->node_id,
		.line = line,
		.free = clamp(voter->room.spare, -PGRAFT_ROOM_UNKNOWN, PGRAFT_ROOM_UNKNOWN) + reserve,
		.may_have_more = voter->room.reserve == 0,
		.backlog = backlog(voter->room.received, wal_end) + unreplayed + growth_of(own, unreplayed),
		.kept = line == PGRAFT_RESERVE ? reserve : reserve / (line == PGRAFT_FLOOR ? 2 : 4),
	};

	count.left = count.free - count.backlog - count.kept;
	return count;
}

static int64_t
left_of(const PgraftRooms *rooms, const PgraftVoterRoom *voter, PgraftRoomLine line)
{
	return pgraft_room_count(voter, rooms->wal_end, line, PGRAFT_NO_GROWTH).left;
}

/* Do the voters that confirm commits and are above the line form a majority without this one? */
static bool
can_spare(const PgraftRooms *rooms, const PgraftVoterRoom *spared, PgraftRoomLine line)
{
	int roomy = 0;

	for (int i = 0; i < rooms->n_voters; i++)
	{
		const PgraftVoterRoom *voter = &rooms->voters[i];

		roomy += voter->node_id != spared->node_id && voter->confirms && left_of(rooms, voter, line) >= 0;
	}
	return roomy > rooms->n_voters / 2;
}

bool
pgraft_room_is_needed(const PgraftRooms *rooms, const PgraftVoterRoom *voter)
{
	return left_of(rooms, voter, PGRAFT_RESERVE) < 0 && !can_spare(rooms, voter, PGRAFT_RESERVE);
}

/* Inserts into an array that is in descending order of what is left. */
static void
insert_count(PgraftRoomCount *counts, int n, PgraftRoomCount count)
{
	for (; n > 0 && counts[n - 1].left < count.left; n--)
		counts[n] = counts[n - 1];
	counts[n] = count;
}

PgraftRoomCount
pgraft_room_of_standbys(const PgraftRooms *rooms, int32_t primary, PgraftRoomLine line, PgraftGrowth own)
{
	PgraftRoomCount fullest = {.line = line, .left = PGRAFT_ROOM_UNKNOWN};
	int needed = rooms->n_voters / 2;

	for (int confirms = 1; confirms >= 0; confirms--)
	{
		PgraftRoomCount counts[PGRAFT_MAX_NODES];
		int n = 0;

		for (int i = 0; i < rooms->n_voters; i++)
		{
			const PgraftVoterRoom *voter = &rooms->voters[i];

			if (voter->node_id != primary && voter->confirms == confirms &&
				(confirms || voter->room.spare != PGRAFT_ROOM_UNKNOWN))
				insert_count(counts, n++, pgraft_room_count(voter, rooms->wal_end, line, own));
		}
		for (int i = 0; i < n && needed > 0; i++, needed--)
			if (counts[i].left < fullest.left)
				fullest = counts[i];
	}
	return fullest;
}

PgraftRoomCount
pgraft_room_of_cluster(const PgraftRooms *rooms, int32_t primary, PgraftRoomLine line)
{
	const PgraftRoomCount standby = pgraft_room_of_standbys(rooms, primary, line, PGRAFT_NO_GROWTH);

	for (int i = 0; i < rooms->n_voters; i++)
	{
		PgraftRoomCount own;

		if (rooms->voters[i].node_id != primary)
			continue;
		own = pgraft_room_count(&rooms->voters[i], 0, line, PGRAFT_NO_GROWTH);
		if (can_spare(rooms, &rooms->voters[i], PGRAFT_FLOOR))
		{
			own.kept = line == PGRAFT_FLOOR ? FLOOR_BEFORE_TRANSFER : LAST_ROOM_BEFORE_TRANSFER;
			own.left = own.free - own.kept;
		}
		if (own.left <= standby.left)
			return own;
	}
	return standby;
}

/* The allowance shrinks with the room above the floor, so that a refused transaction leaves the cluster above it. */
bool
pgraft_room_is_overdrawn(PgraftWriting *writing, const PgraftRoomCount *disk)
{
	const int64_t floor = disk->kept / 2;
	int64_t allowance = LEAST_ALLOWANCE;

	if (disk->left >= 0)
	{
		writing->with_room = writing->total;
		return false;
	}
	if (writing->total < (uint64_t) HEAVY_BYTES && disk->left > -floor)
		allowance = clamp(MOST_ALLOWANCE * (floor + disk->left) / floor, LEAST_ALLOWANCE, MOST_ALLOWANCE);
	return writing->total >= writing->with_room + (uint64_t) allowance;
}

/*
 * A vacuum gives back what the unfinished transaction has written.  With no more room than that, the transaction would
 * only fill the disk again.  It cannot have used more than its WAL and its data: somebody else has taken the rest.
 */
int64_t
pgraft_room_to_resume(int64_t at_begin, int64_t at_stop, uint64_t written)
{
	const int64_t left = at_stop > 0 ? at_stop : 0;

	return left + clamp(at_begin - left, 0, 2 * (int64_t) written) + RESUME_MARGIN;
}

int
pgraft_room_check_ms(const PgraftRooms *rooms, int64_t spare_here)
{
	int64_t ms = clamp(spare_here / FASTEST_BYTES_PER_MS, SHORTEST_CHECK_MS, LONGEST_CHECK_MS);

	for (int i = 0; i < rooms->n_voters; i++)
		ms = clamp(left_of(rooms, &rooms->voters[i], PGRAFT_RESERVE) / FASTEST_BYTES_PER_MS, SHORTEST_CHECK_MS, ms);
	return (int) ms;
}
