/*
 * room_test.c
 *	  Tests when a disk is short of room, and which transactions fail then.
 */
#include "core/room.h"

#include "core/peer_message.h"

#include "check.h"

#define MB		INT64_C(1048576)
#define WAL_END (1000 * MB)

static PgraftVoterRoom
voter(int32_t node_id, int64_t spare_mb)
{
	return (PgraftVoterRoom){node_id, true, {spare_mb * MB, WAL_END, WAL_END}};
}

static PgraftRooms
three(int64_t second_mb, int64_t third_mb)
{
	return (PgraftRooms){WAL_END, 3, {voter(1, 9000), voter(2, second_mb), voter(3, third_mb)}};
}

TEST(the_reserve_is_a_twentieth_of_the_disk_within_limits)
{
	CHECK_INT(pgraft_room_reserve(700 * MB), 128 * MB);
	CHECK_INT(pgraft_room_reserve(4000 * MB), 200 * MB);
	CHECK_INT(pgraft_room_reserve(1000000 * MB), 512 * MB);
}

TEST(a_standby_needs_room_for_the_wal_and_the_data_of_its_backlog)
{
	const PgraftRoom room = {.spare = 100 * MB, .received = WAL_END - 10 * MB, .replayed = WAL_END - 30 * MB};

	CHECK_INT(pgraft_room_left(&room, WAL_END, 0), 60 * MB);
	CHECK_INT(pgraft_room_left(&room, WAL_END, 4), -30 * MB);
	CHECK_INT(pgraft_room_left(&room, 0, 1), 100 * MB);
	CHECK(pgraft_room_left(&(PgraftRoom){.spare = PGRAFT_ROOM_UNKNOWN}, UINT64_MAX, UINT32_MAX) > 0);
	CHECK(pgraft_room_left(&(PgraftRoom){.spare = INT64_MIN}, UINT64_MAX, UINT32_MAX) < 0);
}

TEST(a_short_standby_counts_only_if_the_others_are_no_majority)
{
	PgraftRooms rooms = three(-1, 0);

	CHECK(!pgraft_room_is_needed(&rooms, &rooms.voters[1], 1));
	rooms.voters[2].confirms = false;
	CHECK(pgraft_room_is_needed(&rooms, &rooms.voters[1], 1));
	CHECK(!pgraft_room_is_needed(&rooms, &rooms.voters[2], 1));
	rooms = three(-1, -1);
	CHECK(pgraft_room_is_needed(&rooms, &rooms.voters[2], 1));
	rooms.voters[rooms.n_voters++] = voter(4, 1);
	rooms.voters[rooms.n_voters++] = voter(5, 1);
	CHECK(!pgraft_room_is_needed(&rooms, &rooms.voters[2], 1));
	rooms = three(-1, 0);
	rooms.n_voters = 2;
	CHECK(pgraft_room_is_needed(&rooms, &rooms.voters[1], 1));
}

static bool
fails(int64_t with_room_mb, int64_t since_mb, int64_t left_mb)
{
	PgraftWriting writing = {.total = (uint64_t) (with_room_mb * MB)};

	CHECK(!pgraft_room_is_overdrawn(&writing, 0));
	writing.total += (uint64_t) (since_mb * MB);
	return pgraft_room_is_overdrawn(&writing, left_mb * MB);
}

TEST(a_transaction_fails_by_what_it_has_written)
{
	CHECK(!fails(5000, 5000, 0));
	CHECK(!fails(5000, 0, -100));
	CHECK(fails(200, 1, -1));
	CHECK(!fails(50, 15, -1));
	CHECK(fails(50, 16, -1));
	CHECK(!fails(0, 7, -64));
	CHECK(fails(0, 8, -64));
	CHECK(!fails(0, 0, -512));
}

TEST(statements_are_checked_more_often_as_a_disk_fills)
{
	PgraftRooms rooms = three(9000, 9000);

	CHECK_INT(pgraft_room_check_ms(&rooms, PGRAFT_ROOM_UNKNOWN), 1000);
	CHECK_INT(pgraft_room_check_ms(&rooms, 200 * 1024 * 1024), 50);
	rooms = three(400, 9000);
	CHECK_INT(pgraft_room_check_ms(&rooms, PGRAFT_ROOM_UNKNOWN), 100);
	rooms = three(-5, 9000);
	CHECK_INT(pgraft_room_check_ms(&rooms, PGRAFT_ROOM_UNKNOWN), 20);
}

TEST(the_best_majority_is_judged_by_its_fullest_standby)
{
	PgraftRooms rooms = three(100, 700);

	CHECK_INT(pgraft_room_of_standbys(&rooms, 1), 700 * MB);
	rooms.voters[2].confirms = false;
	CHECK_INT(pgraft_room_of_standbys(&rooms, 1), 100 * MB);
	rooms = three(100, 700);
	rooms.voters[rooms.n_voters++] = voter(4, 900);
	rooms.voters[rooms.n_voters++] = voter(5, -5);
	CHECK_INT(pgraft_room_of_standbys(&rooms, 1), 700 * MB);
	rooms.n_voters = 1;
	CHECK_INT(pgraft_room_of_standbys(&rooms, 1), PGRAFT_ROOM_UNKNOWN);
}

TEST(the_room_is_sent_only_to_servers_that_read_it)
{
	const PgraftPeerMessage sent = {.type = PGRAFT_PEER_ROOM, .u.room = {-3 * MB, WAL_END, 7}};
	PgraftPeerMessage read;
	uint8_t frame[PGRAFT_PEER_FRAME_SIZE];
	const size_t size = pgraft_peer_message_encode(&sent, frame, sizeof frame);
	const char *why;

	CHECK(pgraft_peer_message_decode(frame + PGRAFT_PEER_HEADER_SIZE, size - PGRAFT_PEER_HEADER_SIZE, &read, &why));
	CHECK_INT(read.u.room.spare, -3 * MB);
	CHECK_INT(read.u.room.received, WAL_END);
	CHECK_INT(read.u.room.replayed, 7);
	CHECK(!pgraft_peer_reads(PGRAFT_PEER_ABSENT, PGRAFT_PEER_ROOM));
}
