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
	return (PgraftVoterRoom){node_id, true, {spare_mb * MB, WAL_END, WAL_END, 128 * MB}};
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

static int64_t
left_of(PgraftRoom room, uint64_t wal_end, PgraftRoomLine line, PgraftGrowth own)
{
	return pgraft_room_count(&(PgraftVoterRoom){.room = room}, wal_end, line, own).left;
}

TEST(a_standby_needs_room_for_the_wal_and_the_data_of_its_backlog)
{
	const PgraftVoterRoom standby = {2, true, {100 * MB, WAL_END - 10 * MB, WAL_END - 30 * MB, 200 * MB}};
	const PgraftRoomCount count = pgraft_room_count(&standby, WAL_END, PGRAFT_RESERVE, PGRAFT_NO_GROWTH);

	CHECK_INT(count.free, 300 * MB);
	CHECK_INT(count.backlog, 40 * MB);
	CHECK_INT(count.left, 60 * MB);
	CHECK(!count.may_have_more);
	CHECK_INT(left_of(standby.room, 0, PGRAFT_RESERVE, PGRAFT_NO_GROWTH), 100 * MB);
	CHECK(left_of((PgraftRoom){.spare = PGRAFT_ROOM_UNKNOWN}, UINT64_MAX, PGRAFT_RESERVE, PGRAFT_NO_GROWTH) > 0);
	CHECK(left_of((PgraftRoom){.spare = INT64_MIN}, UINT64_MAX, PGRAFT_RESERVE, PGRAFT_NO_GROWTH) < 0);
}

TEST(only_the_unreplayed_part_of_a_transactions_own_wal_is_taken_to_grow)
{
	const PgraftRoom room = {.spare = 400 * MB, .received = WAL_END, .replayed = WAL_END - 60 * MB};

	CHECK_INT(left_of(room, WAL_END, PGRAFT_RESERVE, (PgraftGrowth){MB / 8, 8 * MB + MB / 8}), 332 * MB);
	CHECK_INT(left_of(room, WAL_END, PGRAFT_RESERVE, (PgraftGrowth){120 * MB, 480 * MB}), 160 * MB);
	CHECK_INT(left_of(room, WAL_END, PGRAFT_RESERVE, (PgraftGrowth){120 * MB, MB}), 340 * MB);
}

TEST(the_floor_is_half_of_the_reserve_and_the_last_room_a_quarter)
{
	const PgraftRoom large = {.reserve = 512 * MB};
	const PgraftVoterRoom untold = {0};

	CHECK_INT(left_of(large, 0, PGRAFT_FLOOR, PGRAFT_NO_GROWTH), 256 * MB);
	CHECK_INT(left_of(large, 0, PGRAFT_LAST_ROOM, PGRAFT_NO_GROWTH), 384 * MB);
	CHECK_INT(left_of(untold.room, 0, PGRAFT_FLOOR, PGRAFT_NO_GROWTH), 64 * MB);
	CHECK(pgraft_room_count(&untold, 0, PGRAFT_FLOOR, PGRAFT_NO_GROWTH).may_have_more);
}

TEST(a_short_standby_counts_only_if_the_others_are_no_majority)
{
	PgraftRooms rooms = three(-1, 0);

	CHECK(!pgraft_room_is_needed(&rooms, &rooms.voters[1]));
	rooms.voters[2].confirms = false;
	CHECK(pgraft_room_is_needed(&rooms, &rooms.voters[1]));
	CHECK(!pgraft_room_is_needed(&rooms, &rooms.voters[2]));
	rooms = three(-1, -1);
	CHECK(pgraft_room_is_needed(&rooms, &rooms.voters[2]));
	rooms.voters[rooms.n_voters++] = voter(4, 1);
	rooms.voters[rooms.n_voters++] = voter(5, 1);
	CHECK(!pgraft_room_is_needed(&rooms, &rooms.voters[2]));
	rooms = three(-1, 0);
	rooms.n_voters = 2;
	CHECK(pgraft_room_is_needed(&rooms, &rooms.voters[1]));
}

static bool
fails(int64_t with_room_mb, int64_t since_mb, int64_t left_mb)
{
	PgraftWriting writing = {.total = (uint64_t) (with_room_mb * MB)};

	CHECK(!pgraft_room_is_overdrawn(&writing, &(PgraftRoomCount){.kept = 128 * MB}));
	writing.total += (uint64_t) (since_mb * MB);
	return pgraft_room_is_overdrawn(&writing, &(PgraftRoomCount){.kept = 128 * MB, .left = left_mb * MB});
}

TEST(a_transaction_fails_by_what_it_has_written)
{
	CHECK(!fails(5000, 5000, 0));
	CHECK(!fails(5000, 0, -100));
	CHECK(fails(200, 1, -1));
	CHECK(!fails(50, 15, -1));
	CHECK(fails(50, 16, -1));
	CHECK(!fails(0, 7, -32));
	CHECK(fails(0, 8, -32));
	CHECK(fails(0, 1, -64));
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

static int32_t
fullest_standby(const PgraftRooms *rooms)
{
	return pgraft_room_of_standbys(rooms, 1, PGRAFT_RESERVE, PGRAFT_NO_GROWTH).node_id;
}

TEST(the_best_majority_is_judged_by_its_fullest_standby)
{
	PgraftRooms rooms = three(100, 700);

	CHECK_INT(fullest_standby(&rooms), 3);
	rooms.voters[2].confirms = false;
	CHECK_INT(fullest_standby(&rooms), 2);
	rooms = three(-100, -70);
	rooms.voters[rooms.n_voters++] = voter(4, -5);
	rooms.voters[rooms.n_voters++] = voter(5, -90);
	CHECK_INT(fullest_standby(&rooms), 3);
	CHECK_INT(pgraft_room_of_cluster(&rooms, 1, PGRAFT_FLOOR).left, -6 * MB);
	rooms.n_voters = 1;
	CHECK_INT(fullest_standby(&rooms), 0);
}

TEST(a_standby_that_has_stopped_on_a_full_disk_counts_if_no_other_can_confirm)
{
	PgraftRooms rooms = three(-120, 700);

	rooms.voters[1].confirms = false;
	CHECK_INT(fullest_standby(&rooms), 3);
	rooms.voters[2] = (PgraftVoterRoom){3, false, {.spare = PGRAFT_ROOM_UNKNOWN}};
	CHECK_INT(fullest_standby(&rooms), 2);
}

TEST(a_primary_that_another_server_can_replace_writes_until_it_transfers_leadership)
{
	PgraftRooms rooms = three(700, -10);

	rooms.voters[0] = voter(1, 47 - 128);
	CHECK_INT(pgraft_room_of_cluster(&rooms, 1, PGRAFT_FLOOR).left, 7 * MB);
	CHECK_INT(pgraft_room_of_cluster(&rooms, 1, PGRAFT_LAST_ROOM).left, 15 * MB);
	rooms.voters[2] = voter(3, -65);
	CHECK_INT(pgraft_room_of_cluster(&rooms, 1, PGRAFT_FLOOR).left, -17 * MB);
	CHECK_INT(pgraft_room_of_cluster(&rooms, 1, PGRAFT_FLOOR).node_id, 1);
}

TEST(a_subscription_waits_for_more_room_than_its_transaction_had)
{
	CHECK_INT(pgraft_room_to_resume(0, -20 * MB, 0), 32 * MB);
	CHECK_INT(pgraft_room_to_resume(500 * MB, 60 * MB, 400 * MB), 532 * MB);
	CHECK_INT(pgraft_room_to_resume(PGRAFT_ROOM_UNKNOWN, -MB, MB), 34 * MB);
}

TEST(the_room_is_sent_only_to_servers_that_read_it)
{
	const PgraftPeerMessage sent = {.type = PGRAFT_PEER_ROOM, .u.room = {-3 * MB, WAL_END, 7, 200 * MB}};
	PgraftPeerMessage read;
	uint8_t frame[PGRAFT_PEER_FRAME_SIZE];
	const size_t size = pgraft_peer_message_encode(&sent, frame, sizeof frame);
	const char *why;

	CHECK(pgraft_peer_message_decode(frame + PGRAFT_PEER_HEADER_SIZE, size - PGRAFT_PEER_HEADER_SIZE, &read, &why));
	CHECK_INT(read.u.room.spare, -3 * MB);
	CHECK_INT(read.u.room.received, WAL_END);
	CHECK_INT(read.u.room.replayed, 7);
	CHECK_INT(read.u.room.reserve, 200 * MB);

	/* Servers of 0.4.0 disconnect at any other size. */
	CHECK_INT(size - PGRAFT_PEER_HEADER_SIZE, 50);
	CHECK(!pgraft_peer_reads(PGRAFT_PEER_ABSENT, PGRAFT_PEER_ROOM));
}
