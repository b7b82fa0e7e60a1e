/*
 * policy_picture_test.c
 *	  Tests how the picture of the network chooses the server to which leadership is transferred (R6, R25, R28).
 */
#include "check.h"
#include "core/candidate.h"

#include "policy_view.h"

#define CANDIDATE_MS 5000

/* Node 1 was promoted in term 1, and all three reach each other. */
static void
all_connected(void)
{
	after_first_promotion();
	for (int32_t id = 1; id <= 3; id++)
	{
		picture.rows[id] = (PgraftReachRow){.known = true};
		memset(picture.rows[id].reaches, PGRAFT_REACH_YES, sizeof picture.rows[id].reaches);
	}
}

static void
cut(int32_t from, int32_t to, PgraftPort port)
{
	picture.rows[from].reaches[port][to] = PGRAFT_REACH_NO;
}

static void
block_postgres_of(int32_t node_id)
{
	for (int32_t id = 1; id <= 3; id++)
		cut(id, node_id, PGRAFT_PORT_POSTGRES);
}

static PgraftView
unconfirmed(int32_t self, uint64_t term, int64_t ms, bool any)
{
	PgraftView view = promoting(leader(self, term), term, false);

	view.confirmations = (PgraftConfirmations){.missing_ms = ms, .any = any};
	return view;
}

TEST(R28_a_primary_gives_up_for_a_majority_of_which_it_reaches_only_one)
{
	PgraftView view = unconfirmed(1, 1, 10000, true);

	all_connected();
	cut(1, 2, PGRAFT_PORT_RAFT);
	voters[1].reachable = false;
	CHECK_DECISION(view, PGRAFT_GIVE_UP, 3, 1);
	picture.rows[2] = (PgraftReachRow){0};
	CHECK_DECISION(view, PGRAFT_SERVE, 1, 1);
}

TEST(R28_a_standby_that_is_heard_but_cannot_be_sent_to_is_no_candidate)
{
	all_connected();
	cut(1, 2, PGRAFT_PORT_RAFT);
	CHECK_DECISION(unconfirmed(1, 1, 10000, true), PGRAFT_GIVE_UP, 3, 1);
}

TEST(R28_a_standby_without_a_row_is_not_apart)
{
	all_connected();
	picture.rows[2] = (PgraftReachRow){0};
	block_postgres_of(3);
	CHECK_DECISION(unconfirmed(1, 1, 10000, true), PGRAFT_GIVE_UP, 2, 1);
}

TEST(R28_a_primary_stays_if_no_other_server_could_commit)
{
	all_connected();
	block_postgres_of(2);
	CHECK_DECISION(unconfirmed(1, 1, 10000, true), PGRAFT_GIVE_UP, 3, 1);
	block_postgres_of(3);
	CHECK_DECISION(unconfirmed(1, 1, 3600000, true), PGRAFT_SERVE, 1, 1);
}

TEST(R28_a_new_primary_does_not_wait_a_minute_for_a_confirmation_that_the_picture_rules_out)
{
	all_connected();
	CHECK_DECISION(unconfirmed(1, 1, 59999, false), PGRAFT_SERVE, 1, 1);
	block_postgres_of(1);
	CHECK_DECISION(unconfirmed(1, 1, 9999, false), PGRAFT_SERVE, 1, 1);
	CHECK_DECISION(unconfirmed(1, 1, 10000, false), PGRAFT_GIVE_UP, 2, 1);
	give_up(1, 1);
	CHECK(apply_promotion(&state, 2, 1, 3));
	CHECK_DECISION(unconfirmed(1, 2, 19999, false), PGRAFT_SERVE, 1, 2);
	CHECK_DECISION(unconfirmed(1, 2, 20000, false), PGRAFT_GIVE_UP, 2, 2);
}

TEST(R23_a_standby_that_cannot_reach_the_primary_keeps_its_data_and_can_take_over)
{
	PgraftView view = unconfirmed(1, 1, 10000, true);

	all_connected();
	voters[1].report.wants_rejoin = true;
	CHECK_INT(pgraft_grant_rejoin(voters, 3, NULL, 0, 1, 0, false), 2);
	CHECK_INT(pgraft_candidate_to_take_over(&view), 0);
	voters[1].cut_off = true;
	CHECK_INT(pgraft_grant_rejoin(voters, 3, NULL, 0, 1, 0, false), 0);
	CHECK_INT(pgraft_candidate_to_take_over(&view), 2);
}

TEST(R23_a_standby_counts_as_cut_off_until_the_picture_shows_a_link_unless_it_has_no_row)
{
	all_connected();
	CHECK(!pgraft_is_cut_off(&picture, 2, 1));
	picture.rows[2].reaches[PGRAFT_PORT_POSTGRES][1] = PGRAFT_REACH_UNKNOWN;
	CHECK(pgraft_is_cut_off(&picture, 2, 1));
	picture.rows[2] = (PgraftReachRow){0};
	CHECK(!pgraft_is_cut_off(&picture, 2, 1));
}

TEST(a_hung_server_is_no_candidate_and_counts_for_no_majority)
{
	PgraftView view = leader(1, 2);

	all_connected();
	picture.rows[2].hung = true;
	CHECK_INT(pgraft_candidate_to_take_over(&view), 0);
	CHECK_INT(pgraft_candidate_after_stall(&view), 3);
	voters[1].report.end_lsn = 0x7000;
	voters[2].report.end_lsn = 0x6000;
	CHECK_DECISION(view, PGRAFT_TRANSFER, 3, 2);
}

TEST(a_hung_leader_without_a_report_of_its_own_has_a_candidate)
{
	PgraftView view = leader(1, 2);

	all_connected();
	picture.rows[1].hung = true;
	voters[0].report.term = 0;
	CHECK_INT(pgraft_candidate_to_take_over(&view), 2);
}

TEST(R25_a_stalled_leader_prefers_a_server_that_could_commit)
{
	PgraftView view = leader(1, 2);

	all_connected();
	voters[1].report.end_lsn = 0x6000;
	CHECK_INT(pgraft_candidate_after_stall(&view), 2);
	block_postgres_of(2);
	CHECK_INT(pgraft_candidate_after_stall(&view), 3);
}

TEST(R6_leadership_does_not_return_to_a_server_that_is_ahead_but_cannot_be_followed)
{
	PgraftView view = leader(2, 2);

	all_connected();
	block_postgres_of(1);
	voters[0].report.end_lsn = 0x7000;
	voters[2].report.end_lsn = 0x6000;
	CHECK_DECISION(view, PGRAFT_TRANSFER, 3, 2);
	voters[2].report.term = 0;
	CHECK_WAITS(view);
	view.leading_ms = CANDIDATE_MS;
	CHECK_DECISION(view, PGRAFT_TRANSFER, 1, 2);
}

TEST(R6_leadership_is_not_transferred_to_a_server_that_cannot_be_elected)
{
	PgraftView view = leader(2, 2);

	all_connected();
	voters[0].report.end_lsn = 0x7000;
	voters[2].report.term = 0;
	CHECK_DECISION(view, PGRAFT_TRANSFER, 1, 2);
	cut(1, 2, PGRAFT_PORT_RAFT);
	cut(1, 3, PGRAFT_PORT_RAFT);
	view.leading_ms = CANDIDATE_MS;
	CHECK_WAITS(view);
}

TEST(a_leader_that_no_standby_could_follow_transfers_instead_of_promoting)
{
	PgraftView view = leader(1, 2);

	all_connected();
	block_postgres_of(1);
	voters[0].report.end_lsn = 0x7000;
	CHECK_DECISION(view, PGRAFT_TRANSFER, 2, 2);
	cut(2, 3, PGRAFT_PORT_POSTGRES);
	CHECK_DECISION(view, PGRAFT_COMMIT_INTENT, 1, 2);
}

TEST(the_picture_overrules_neither_a_pause_nor_a_switchover)
{
	all_connected();
	block_postgres_of(1);
	CHECK(apply_config(&state, "failover_enabled", "false"));
	CHECK_DECISION(leader(1, 2), PGRAFT_COMMIT_INTENT, 1, 2);
	all_connected();
	block_postgres_of(2);
	CHECK(apply_transfer(&state, 2));
	CHECK_DECISION(leader(2, 2), PGRAFT_COMMIT_INTENT, 2, 2);
}

TEST(a_wrong_picture_delays_a_promotion_only_for_some_terms)
{
	all_connected();
	block_postgres_of(1);
	CHECK_DECISION(leader(1, 12), PGRAFT_TRANSFER, 2, 12);
	CHECK_DECISION(leader(1, 13), PGRAFT_COMMIT_INTENT, 1, 13);
	CHECK_DECISION(leader(1, 25), PGRAFT_TRANSFER, 2, 25);
}

TEST(only_after_a_failed_promotion_and_with_all_rows_does_a_leader_wait_for_the_picture)
{
	PgraftView view = leader(1, 2);

	all_connected();
	for (int32_t id = 1; id <= 3; id++)
		picture.rows[id] = (PgraftReachRow){.known = true};
	CHECK_DECISION(view, PGRAFT_COMMIT_INTENT, 1, 2);
	give_up(1, 1);
	CHECK_WAITS(view);
	view.leading_ms = CANDIDATE_MS;
	CHECK_DECISION(view, PGRAFT_COMMIT_INTENT, 1, 2);
	view.leading_ms = 0;
	picture.rows[3].known = false;
	CHECK_DECISION(view, PGRAFT_COMMIT_INTENT, 1, 2);
}

TEST(R36_a_hung_primary_that_can_restart_gives_up_to_the_only_sound_standby)
{
	PgraftView view = unconfirmed(1, 1, 0, true);

	all_connected();
	picture.rows[1].hung = true;
	picture.rows[2].voter_only = true;
	CHECK_INT(pgraft_candidate_after_hang(&view, true), 3);
	CHECK_INT(pgraft_candidate_after_hang(&view, false), 0);
	picture.rows[3].hung = true;
	CHECK_INT(pgraft_candidate_after_hang(&view, true), 0);
}

TEST(R36_while_failover_is_paused_a_hung_leader_gives_up_only_to_the_last_primary)
{
	PgraftView view = leader(3, 2);

	all_connected();
	state.failover_enabled = false;
	CHECK_INT(pgraft_candidate_after_hang(&view, true), 1);
	voters[0].reachable = false;
	CHECK_INT(pgraft_candidate_after_hang(&view, true), 0);
}
