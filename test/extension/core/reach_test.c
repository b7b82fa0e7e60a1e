/*
 * reach_test.c
 *	  The picture of the network: its queries, and how rows that three servers measure and relay become one (R37).
 */
#include "core/reach_rows.h"

#include "check.h"

#define N		 3
#define ROUND_MS 500

static PgraftReachRows servers[N + 1];
static bool runs[N + 1];
static bool cut[N + 1][N + 1][PGRAFT_N_PORTS];
static int64_t now;

static void
start(int32_t id)
{
	pgraft_rows_init(&servers[id], id, 1000);
	runs[id] = true;
}

static PgraftPicture
picture_at(int32_t id)
{
	PgraftPicture picture;

	pgraft_rows_draw(&servers[id], now, &picture);
	return picture;
}

static PgraftReach
seen_at(int32_t id, int32_t from, int32_t to, PgraftPort port)
{
	const PgraftPicture picture = picture_at(id);

	return pgraft_reach(&picture, from, to, port);
}

static int
links_apart_at(int32_t id)
{
	const PgraftPicture picture = picture_at(id);
	int n = 0;

	for (int32_t from = 1; from <= N; from++)
		for (int32_t to = 1; to <= N; to++)
			for (PgraftPort port = 0; port < PGRAFT_N_PORTS; port++)
				n += pgraft_reach_apart(&picture, from, to, port);
	return n;
}

static void
measure_and_share(int32_t from)
{
	PgraftRelayedRows shared;

	for (int32_t to = 1; to <= N; to++)
		for (PgraftPort port = 0; port < PGRAFT_N_PORTS && to != from; port++)
			pgraft_rows_measure(&servers[from], to, port,
								runs[to] && !cut[from][to][port] ? PGRAFT_REACH_YES : PGRAFT_REACH_NO, now);
	pgraft_rows_share(&servers[from], now, &shared);
	for (int32_t to = 1; to <= N; to++)
		if (to != from && runs[to] && !cut[from][to][PGRAFT_PORT_RAFT])
			pgraft_rows_receive(&servers[to], &shared, now);
}

/* Returns the most links that server 1 showed as apart meanwhile. */
static int
pass(int64_t ms)
{
	int most = 0;

	for (const int64_t end = now + ms; now < end; now += ROUND_MS)
		for (int32_t id = N; id >= 1; id--)
		{
			if (runs[id])
				measure_and_share(id);
			if (links_apart_at(1) > most)
				most = links_apart_at(1);
		}
	return most;
}

static void
begin(void)
{
	now = 1000000;
	memset(cut, 0, sizeof cut);
	for (int32_t id = 1; id <= N; id++)
		start(id);
	CHECK_INT(pass(1000), 0);
}

TEST(a_broken_link_is_shown_with_its_direction_and_port_until_it_works_again)
{
	begin();
	cut[2][3][PGRAFT_PORT_POSTGRES] = true;
	CHECK_INT(pass(6000), 0);
	CHECK_INT(seen_at(1, 2, 3, PGRAFT_PORT_POSTGRES), PGRAFT_REACH_UNKNOWN);
	CHECK_INT(pass(2000), 1);
	CHECK_INT(seen_at(1, 2, 3, PGRAFT_PORT_POSTGRES), PGRAFT_REACH_NO);
	CHECK_INT(seen_at(1, 3, 2, PGRAFT_PORT_POSTGRES), PGRAFT_REACH_YES);
	CHECK_INT(seen_at(1, 2, 3, PGRAFT_PORT_RAFT), PGRAFT_REACH_YES);
	cut[2][3][PGRAFT_PORT_POSTGRES] = false;
	pass(ROUND_MS);
	CHECK_INT(links_apart_at(1), 0);
}

TEST(one_failure_changes_nothing_however_long_the_server_stalled_before_it)
{
	begin();
	pgraft_rows_measure(&servers[1], 2, PGRAFT_PORT_RAFT, PGRAFT_REACH_NO, now + 60000);
	CHECK_INT(servers[1].measured.reaches[PGRAFT_PORT_RAFT][2], PGRAFT_REACH_YES);
}

TEST(the_row_of_a_server_that_is_not_reached_is_relayed)
{
	begin();
	cut[1][3][PGRAFT_PORT_RAFT] = cut[3][1][PGRAFT_PORT_RAFT] = true;
	servers[3].measured.hung = true;
	CHECK_INT(pass(10000), 2);
	CHECK(picture_at(1).rows[3].hung);
	CHECK_INT(seen_at(1, 3, 2, PGRAFT_PORT_RAFT), PGRAFT_REACH_YES);
}

TEST(a_dead_server_is_unknown_although_the_others_echo_its_row)
{
	begin();
	runs[3] = false;
	CHECK_INT(pass(5000), 0);
	CHECK(!picture_at(1).rows[3].known);
	CHECK_INT(seen_at(1, 2, 3, PGRAFT_PORT_RAFT), PGRAFT_REACH_NO);
	CHECK_INT(pass(60000), 0);
}

TEST(a_restart_is_never_apart_even_if_the_others_take_seconds_to_dial_again)
{
	for (int64_t down_ms = 0; down_ms <= 12000; down_ms += ROUND_MS)
	{
		begin();
		runs[3] = false;
		CHECK_INT(pass(down_ms), 0);
		start(3);
		cut[1][3][PGRAFT_PORT_RAFT] = cut[2][3][PGRAFT_PORT_RAFT] = true;
		CHECK_INT(pass(3000), 0);
		memset(cut, 0, sizeof cut);
		CHECK_INT(pass(10000), 0);
		CHECK(picture_at(1).rows[3].known);
	}
}

TEST(a_delayed_row_does_not_replace_a_newer_one)
{
	PgraftRelayedRows delayed;

	begin();
	pgraft_rows_share(&servers[2], now, &delayed);
	servers[2].measured.hung = true;
	measure_and_share(2);
	pgraft_rows_receive(&servers[1], &delayed, now + 100);
	CHECK(picture_at(1).rows[2].hung);
}

TEST(a_server_is_heard_again_after_its_machine_rebooted)
{
	PgraftRelayedRows shared;

	begin();
	runs[2] = false;
	pass(5000);
	start(2);
	pgraft_rows_share(&servers[2], 20000, &shared);
	pgraft_rows_receive(&servers[1], &shared, now);
	CHECK(picture_at(1).rows[2].known);
}

TEST(a_longer_election_timeout_makes_the_waits_longer)
{
	begin();
	pgraft_rows_init(&servers[1], 1, 3000);
	cut[2][3][PGRAFT_PORT_RAFT] = true;
	CHECK_INT(pass(16000), 0);
	CHECK_INT(pass(2000), 1);
}

TEST(a_stopped_postgresql_is_no_broken_link)
{
	begin();
	servers[3].measured.voter_only = true;
	cut[1][3][PGRAFT_PORT_POSTGRES] = cut[2][3][PGRAFT_PORT_POSTGRES] = true;
	CHECK_INT(pass(20000), 0);
}

TEST(a_standby_follows_if_raft_works_both_ways_and_it_reaches_postgresql)
{
	PgraftPicture picture = {0};

	CHECK_INT(pgraft_reach_follows(&picture, 3, 2), PGRAFT_REACH_UNKNOWN);
	begin();
	picture = picture_at(1);
	picture.rows[3].reaches[PGRAFT_PORT_POSTGRES][2] = PGRAFT_REACH_NO;
	CHECK_INT(pgraft_reach_follows(&picture, 3, 2), PGRAFT_REACH_NO);
	CHECK_INT(pgraft_reach_follows(&picture, 2, 3), PGRAFT_REACH_YES);
	picture.rows[3].reaches[PGRAFT_PORT_RAFT][2] = PGRAFT_REACH_NO;
	CHECK_INT(pgraft_reach_follows(&picture, 2, 3), PGRAFT_REACH_NO);
}
