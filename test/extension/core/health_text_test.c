/*
 * health_text_test.c
 *	  Tests the response bodies: role events, Patroni's documents and metrics.
 */
#include "health_view.h"

static void
check_has(const char *piece)
{
	if (strstr(response_bytes, piece) == NULL)
		CHECK_FAIL("%s is not in:\n%s", piece, response_bytes);
}

static void
check_lacks(const char *piece)
{
	if (strstr(response_bytes, piece) != NULL)
		CHECK_FAIL("%s is in:\n%s", piece, response_bytes);
}

TEST(a_standby_that_refuses_applications_is_none_for_the_poolers)
{
	view_server(2);
	view.server.running = false;
	CHECK_INT(ask("/events"), 200);
	check_has("\"role\":\"waiting\"");
}

TEST(a_role_is_one_line_with_its_keys_in_order)
{
	view_server(2);
	CHECK_INT(ask("/events"), 200);
	CHECK_TEXT(response_bytes,
			   "data: {\"name\":\"replica1\",\"node\":2,\"role\":\"standby\",\"writable\":false,\"term\":4,"
			   "\"timeline\":2}\n\n");
	pgraft_state_init(&view_state);
	view.server.role = PGRAFT_ROLE_WAITING;
	CHECK_INT(ask("/events"), 200);
	check_has("\"role\":\"waiting\",\"writable\":false,\"term\":4,\"timeline\":0}\n\n");
}

TEST(the_status_has_the_keys_of_patroni)
{
	view_server(1);
	view.members[2].lag_bytes = -1;
	CHECK_INT(ask("/patroni"), 200);
	CHECK_TEXT(
		response_bytes,
		"{\"state\":\"running\",\"postmaster_start_time\":\"2023-11-14T22:13:20.123+00:00\",\"role\":\"primary\","
		"\"server_version\":170006,\"xlog\":{\"location\":52428800},\"timeline\":2,\"replication\":["
		"{\"application_name\":\"replica1\",\"state\":\"streaming\",\"sync_state\":\"quorum\"}],"
		"\"pgraft\":{\"role\":\"primary\",\"writable\":true,\"term\":4,\"quorum\":true},"
		"\"database_system_identifier\":\"7\","
		"\"patroni\":{\"version\":\"1.0.0\",\"scope\":\"demo\",\"name\":\"primary\"}}\n");
	view_server(2);
	view.primary_id = 0;
	apply_config(&view_state, "failover_enabled", "false");
	CHECK_INT(ask("/patroni"), 200);
	check_has("\"role\":\"replica\"");
	check_has("\"xlog\":{\"received_location\":52428800,\"replayed_location\":52428800,\"replayed_timestamp\":null,"
			  "\"paused\":false}");
	check_has("\"cluster_unlocked\":true,\"pause\":true");
}

TEST(the_cluster_is_reported_member_by_member)
{
	view_server(2);
	view.members[1].lag_bytes = 96;
	view.members[2].lag_bytes = -1;
	view.members[2].heard = false;
	CHECK_INT(ask("/cluster"), 200);
	CHECK_TEXT(
		response_bytes,
		"{\"members\":[{\"name\":\"primary\",\"role\":\"leader\",\"state\":\"running\",\"host\":\"pgraft-primary\","
		"\"port\":5432,\"timeline\":2},{\"name\":\"replica1\",\"role\":\"quorum_standby\",\"state\":\"streaming\","
		"\"host\":\"pgraft-replica1\",\"port\":5432,\"timeline\":2,\"lag\":96},{\"name\":\"replica2\","
		"\"role\":\"quorum_standby\",\"state\":\"unreachable\",\"host\":\"pgraft-replica2\",\"port\":5432,"
		"\"lag\":\"unknown\"}],\"scope\":\"demo\"}\n");
}

TEST(the_history_has_each_promotion)
{
	view_server(1);
	CHECK_INT(ask("/history"), 200);
	CHECK_TEXT(response_bytes, "[[1,8192,\"promotion of term 4\",\"2023-11-14T22:13:20.123+00:00\",\"primary\"]]\n");
}

TEST(the_overview_has_what_the_page_shows)
{
	view_server(1);
	view.now_ms = 1700000001123;
	view.members[1].lag_bytes = 96;
	view.members[2].lag_bytes = -1;
	view.outage_ms = 173;
	view.outage_began_ms = 1700000000000;
	apply_config(&view_state, "cluster_name", "<b>\"demo\"");
	CHECK_INT(ask("/overview"), 200);
	check_has("{\"now_ms\":1700000001123,\"cluster\":\"<b>\\\"demo\\\"\",\"server\":{\"node\":1,\"name\":\"primary\","
			  "\"state\":\"running\",\"role\":\"primary\",\"writable\":true},\"term\":4,\"quorum\":true,\"primary\":1,"
			  "\"failover\":{\"safe\":false,\"reason\":\"too_few_confirm\",\"unsafe_ms\":0},"
			  "\"outage\":{\"at_ms\":1700000000000,\"ms\":173},\"promotions\":1,\"members\":[");
	check_has("{\"node\":2,\"name\":\"replica1\",\"host\":\"pgraft-replica1\",\"voter\":true,\"heard\":true,"
			  "\"rejoins\":false,\"lag\":96},");
	check_has("\"rejoins\":false,\"lag\":null}]");
	check_has("{\"at_ms\":1700000000123,\"term\":4,\"node\":1,\"type\":\"promoted\",\"detail\":\"");
}

TEST(the_overview_keeps_the_newest_promotion_when_much_happened_since)
{
	view_server(1);
	for (int i = 0; i < 60; i++)
		apply_config(&view_state, "cluster_name", "demo");
	CHECK_INT(ask("/overview"), 200);
	check_has("\"type\":\"promoted\"");
}

TEST(the_overview_tells_of_the_others_without_postgresql)
{
	view_server(2);
	memset(&view.server, 0, sizeof view.server);
	CHECK_INT(ask("/overview"), 503);
	check_has("\"name\":\"replica1\",\"state\":\"stopped\"");
	check_has("\"name\":\"replica2\"");
}

TEST(what_is_largest_fits)
{
	static const char *const paths[] = {"/patroni", "/cluster", "/history", "/metrics", "/events", "/overview"};

	view_server(1);
	fill_state(&view_state);
	view.n_members = PGRAFT_MAX_NODES;
	for (int i = 0; i < PGRAFT_MAX_NODES; i++)
	{
		view.members[i] = (PgraftHealthMember){.node_id = i + 1, .lag_bytes = INT64_MAX};
		memset(view.members[i].address, 'h', PGRAFT_ADDRESS_SIZE - 1);
	}
	memset(view_state.cluster_name, '\x01', sizeof view_state.cluster_name - 1);
	for (int i = 0; i < view_state.n_events; i++)
		memset(view_state.events[i].detail, '\x01', PGRAFT_DETAIL_SIZE - 1);
	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
	{
		view.picture.rows[id].known = true;
		memset(view.picture.rows[id].reaches, PGRAFT_REACH_NO, sizeof view.picture.rows[id].reaches);
	}
	for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++)
		CHECK_INT(ask(paths[i]), 200);
}

TEST(metrics_have_names_units_and_types_as_prometheus_wants_them)
{
	view_server(1);
	view.members[1].lag_bytes = 96;
	view.outage_ms = 1234;
	view.outage_began_ms = 1700000000123;
	CHECK_INT(ask("/metrics"), 200);
	check_has("# HELP pgraft_raft_term Raft's term.\n# TYPE pgraft_raft_term gauge\npgraft_raft_term 4\n");
	check_has("# TYPE pgraft_raft_elections_total counter\npgraft_raft_elections_total 2\n");
	check_has("\npgraft_role{role=\"primary\"} 1\n");
	check_has("\npgraft_role{role=\"standby\"} 0\n");
	check_has("\npgraft_writable 1\n");
	check_has("\npgraft_synchronous_in_force 1\n");
	check_has("\npgraft_raft_leader_id 1\n");
	check_has("\npgraft_raft_has_quorum 1\n");
	check_has("\npgraft_raft_reachable_members 3\n");
	check_has("\npgraft_lease_remaining_seconds 0.950\n");
	check_has("\npgraft_standby_lag_bytes{standby=\"replica1\"} 96\n");
	check_has("\npgraft_failover_safe 1\n");
	check_has("\npgraft_failover_unsafe_seconds 0.000\n");
	check_has("\npgraft_last_outage_seconds 1.234\n");
	check_has("\npgraft_last_outage_start_timestamp_seconds 1700000000.123\n");
}

TEST(a_standby_tells_neither_lags_nor_outages)
{
	view_server(2);
	view.outage_began_ms = 1700000000123;
	CHECK_INT(ask("/metrics"), 200);
	check_lacks("standby_lag_bytes");
	check_lacks("last_outage");
	check_has("\npgraft_failover_safe 1\n");
}

TEST(the_reason_why_a_failover_is_not_safe_is_a_label)
{
	view_server(1);
	view.members[2].heard = false;
	view.unsafe_ms = 5000;
	CHECK_INT(ask("/metrics"), 200);
	check_has("\npgraft_failover_safe 0\n");
	check_has("\npgraft_failover_unsafe_reason{reason=\"too_few_ready\"} 1\n");
	check_has("\npgraft_failover_unsafe_reason{reason=\"no_primary\"} 0\n");
	check_has("\npgraft_failover_unsafe_seconds 5.000\n");
}

TEST(a_broken_link_is_named_and_an_unknown_one_has_no_sample)
{
	view_server(1);
	view_all_links();
	view.picture.rows[2].reaches[PGRAFT_PORT_RAFT][3] = PGRAFT_REACH_NO;
	view.picture.rows[3].reaches[PGRAFT_PORT_POSTGRES][1] = PGRAFT_REACH_UNKNOWN;
	CHECK_INT(ask("/metrics"), 200);
	check_has("\npgraft_link_broken{from=\"replica1\",to=\"replica2\",port=\"raft\"} 1\n");
	check_has("\npgraft_link_broken{from=\"replica2\",to=\"replica1\",port=\"raft\"} 0\n");
	check_lacks("{from=\"replica2\",to=\"primary\",port=\"postgres\"}");
	check_has("\npgraft_failover_unsafe_reason{reason=\"standbys_apart\"} 1\n");
	CHECK_INT(ask("/overview"), 200);
	check_has("\"network\":{\"broken\":[{\"from\":2,\"to\":3,\"port\":\"raft\",\"number\":7003}],"
			  "\"unchecked\":[{\"from\":3,\"to\":1,\"port\":\"postgres\",\"number\":5432}],\"hung\":[]}");
}
