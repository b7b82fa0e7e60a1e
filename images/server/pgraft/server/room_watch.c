/*
 * room_watch.c
 *	  See room_watch.h.
 *
 * Sessions read the rooms in a signal handler, which can take no lock.  So there are two copies, and a counter says which
 * one is complete.  A reader checks that the counter has not moved, and never waits for a writer that is descheduled.
 */
#include "postgres.h"

#include <sys/statvfs.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "replication/walreceiver.h"

#include "server/room_watch.h"
#include "server/settings.h"
#include "server/shared.h"

#define COPY_ATTEMPTS 100

bool
pgraft_measure_disk(PgraftRoom *room)
{
	struct statvfs stats;

	if (statvfs(".", &stats) != 0 || stats.f_blocks == 0)
		return false;
	room->reserve = pgraft_room_reserve(stats.f_blocks * stats.f_frsize);
	room->spare = (int64_t) (stats.f_bavail * stats.f_frsize) - room->reserve;
	room->received = room->replayed = PG_UINT64_MAX;
	return true;
}

/* The positions are read first, so the free space that goes with them is never too high. */
bool
pgraft_measure_room(PgraftRoom *room)
{
	XLogRecPtr received = PG_UINT64_MAX;
	XLogRecPtr replayed = PG_UINT64_MAX;

	if (RecoveryInProgress())
	{
		replayed = GetXLogReplayRecPtr(NULL);
		received = Max(replayed, GetWalRcvFlushRecPtr(NULL, NULL));
	}
	if (replayed == InvalidXLogRecPtr || !pgraft_measure_disk(room))
		return false;
	room->received = received;
	room->replayed = replayed;
	return true;
}

/* Only a primary's heartbeat has lags, and it has one for the primary itself too. */
static bool
confirms(const PgraftHeartbeat *heartbeat, int32_t node_id)
{
	for (int i = 0; i < heartbeat->n_progress; i++)
		if (heartbeat->progress[i].node_id == node_id)
			return heartbeat->progress[i].lag_bytes >= 0;
	return false;
}

static PgraftRoom
room_of(const PgraftPeerStatus *peer)
{
	/* A server of a release before 0.4.0 reports only that its disk is nearly full (R21). */
	if (peer->room.spare == PGRAFT_ROOM_UNKNOWN && peer->reachable && peer->report.low_on_disk)
		return (PgraftRoom){.spare = -1, .received = PG_UINT64_MAX, .replayed = PG_UINT64_MAX};
	return peer->room;
}

/* A server in recovery writes no WAL of its own, so it has no floor. */
static void
publish_floor(const PgraftRooms *rooms)
{
	const int64 left =
		RecoveryInProgress() ? PGRAFT_ROOM_UNKNOWN : pgraft_room_of_cluster(rooms, pgraft_node_id, PGRAFT_FLOOR).left;

	pg_atomic_write_u64(&pgraft_shared->above_floor, (uint64) left);
	if (left >= 0 || pgraft_room_of_cluster(rooms, pgraft_node_id, PGRAFT_LAST_ROOM).left >= 0)
		pg_atomic_write_u64(&pgraft_shared->last_room_since, 0);
	else if (pg_atomic_read_u64(&pgraft_shared->last_room_since) == 0)
		pg_atomic_write_u64(&pgraft_shared->last_room_since, GetXLogInsertRecPtr());
}

void
pgraft_publish_rooms(const PgraftRaftStatus *status)
{
	PgraftRooms rooms = {.wal_end = status->heartbeat.flush_lsn};
	const uint32 version = pg_atomic_read_u32(&pgraft_shared->rooms_version) + 1;

	for (int i = 0; i < status->n_peers; i++)
	{
		const PgraftPeerStatus *peer = &status->peers[i];

		if (peer->voter)
			rooms.voters[rooms.n_voters++] = (PgraftVoterRoom){.node_id = peer->node_id,
															   .confirms = confirms(&status->heartbeat, peer->node_id),
															   .room = room_of(peer)};
	}
	pgraft_shared->rooms[version % 2] = rooms;
	pg_atomic_exchange_u32(&pgraft_shared->rooms_version, version);
	publish_floor(&rooms);
}

bool
pgraft_copy_rooms(PgraftRooms *rooms)
{
	for (int attempt = 0; attempt < COPY_ATTEMPTS; attempt++)
	{
		const uint32 version = pg_atomic_read_u32(&pgraft_shared->rooms_version);

		pg_read_barrier();
		*rooms = pgraft_shared->rooms[version % 2];
		pg_read_barrier();
		if (version == pg_atomic_read_u32(&pgraft_shared->rooms_version))
			return true;
	}
	return false;
}

int64
pgraft_published_room(void)
{
	return (int64) pg_atomic_read_u64(&pgraft_shared->above_floor);
}

PgraftRoomCount
pgraft_count_room(PgraftRoomLine line, uint64 wal_end)
{
	PgraftRooms rooms;

	if (RecoveryInProgress() || !pgraft_copy_rooms(&rooms))
		return (PgraftRoomCount){.line = line, .left = PGRAFT_ROOM_UNKNOWN};
	rooms.wal_end = Max(rooms.wal_end, wal_end);
	for (int i = 0; i < rooms.n_voters; i++)
		if (rooms.voters[i].node_id == pgraft_node_id)
			(void) pgraft_measure_disk(&rooms.voters[i].room);
	return pgraft_room_of_cluster(&rooms, pgraft_node_id, line);
}
