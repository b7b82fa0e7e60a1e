/*
 * availability_test.c
 *	  Whether a failover is safe, and how long an outage was.
 */
#include "core/availability.h"

#include "health_view.h"

TEST(three_servers_that_are_all_there_survive_the_loss_of_the_primary)
{
	for (int32_t id = 1; id <= 3; id++)
	{
		view_server(id);
		CHECK_INT(pgraft_failover_obstacle(&view), PGRAFT_FAILOVER_SAFE);
	}
}

TEST(each_obstacle_is_found)
{
	view_server(1);
	view.server.sync_in_force = false;
	CHECK_INT(pgraft_failover_obstacle(&view), PGRAFT_FAILOVER_SETTING_NOT_IN_FORCE);
	apply_config(&view_state, "failover_enabled", "false");
	CHECK_INT(pgraft_failover_obstacle(&view), PGRAFT_FAILOVER_PAUSED);
	view.members[1].wants_rejoin = true;
	CHECK_INT(pgraft_failover_obstacle(&view), PGRAFT_FAILOVER_TOO_FEW_READY);
	view.n_members = 2;
	CHECK_INT(pgraft_failover_obstacle(&view), PGRAFT_FAILOVER_TOO_FEW_SERVERS);
	view.primary_id = 0;
	CHECK_INT(pgraft_failover_obstacle(&view), PGRAFT_FAILOVER_NO_PRIMARY);
	view_server(1);
	view.members[1].lag_bytes = -1;
	CHECK_INT(pgraft_failover_obstacle(&view), PGRAFT_FAILOVER_TOO_FEW_CONFIRM);
}

TEST(a_failover_needs_a_standby_that_the_other_could_follow)
{
	view_server(1);
	view_all_links();
	view.picture.rows[2].reaches[PGRAFT_PORT_POSTGRES][3] = PGRAFT_REACH_NO;
	CHECK_INT(pgraft_failover_obstacle(&view), PGRAFT_FAILOVER_SAFE);
	view.picture.rows[3].reaches[PGRAFT_PORT_POSTGRES][2] = PGRAFT_REACH_NO;
	CHECK_INT(pgraft_failover_obstacle(&view), PGRAFT_FAILOVER_STANDBYS_APART);
	view_all_links();
	view.picture.rows[3].reaches[PGRAFT_PORT_RAFT][2] = PGRAFT_REACH_NO;
	CHECK_INT(pgraft_failover_obstacle(&view), PGRAFT_FAILOVER_STANDBYS_APART);
	view.picture.rows[2] = (PgraftReachRow){0};
	CHECK_INT(pgraft_failover_obstacle(&view), PGRAFT_FAILOVER_SAFE);
}

TEST(a_standby_that_hangs_is_not_ready)
{
	view_server(1);
	view_all_links();
	view.picture.rows[2].hung = true;
	CHECK_INT(pgraft_failover_obstacle(&view), PGRAFT_FAILOVER_TOO_FEW_READY);
}

TEST(an_outage_lasts_from_the_last_sign_of_the_old_primary_until_the_new_one_accepts_commits)
{
	PgraftOutage outage = {0};

	pgraft_outage_update(&outage, false, 1000, 1020, 500000);
	pgraft_outage_update(&outage, false, 0, 1100, 500080);
	CHECK_INT(outage.began_ms, 0);
	pgraft_outage_update(&outage, true, 1190, 1200, 500180);
	CHECK_INT(outage.length_ms, 200);
	CHECK_INT(outage.began_ms, 499980);
	pgraft_outage_update(&outage, true, 9000, 9010, 507990);
	CHECK_INT(outage.length_ms, 200);
}

TEST(the_first_promotion_of_all_ends_no_outage)
{
	PgraftOutage outage = {0};

	pgraft_outage_update(&outage, true, 1000, 1000, 500000);
	CHECK_INT(outage.began_ms, 0);
}

TEST(a_primary_that_had_lost_its_lease_counts_from_when_a_majority_heard_it_last)
{
	PgraftOutage outage = {0};

	pgraft_outage_update(&outage, true, 1000, 1020, 500000);
	pgraft_outage_update(&outage, false, 0, 2000, 500980);
	pgraft_outage_update(&outage, true, 4000, 4010, 502990);
	CHECK_INT(outage.length_ms, 3010);
}
