/*
 * health_test.c
 *	  A server's state and a path -> status code, as Patroni has them.
 */
#include "health_view.h"

typedef struct Expected
{
	const char *path;
	int primary;
	int standby;
} Expected;

static const Expected expected[] = {
	{"/", 200, 503},		  {"/primary", 200, 503},		   {"/master", 200, 503},
	{"/leader", 200, 503},	  {"/read-write", 200, 503},	   {"/standby-leader", 503, 503},
	{"/replica", 503, 200},	  {"/replica?lag=10MB", 503, 200}, {"/read-only", 200, 200},
	{"/quorum", 503, 200},	  {"/read-only-quorum", 200, 200}, {"/synchronous", 503, 503},
	{"/sync", 503, 503},	  {"/read-only-sync", 200, 503},   {"/asynchronous", 503, 503},
	{"/async", 503, 503},	  {"/health", 200, 200},		   {"/liveness", 200, 200},
	{"/readiness", 200, 200}, {"/patroni", 200, 200},		   {"/cluster", 200, 200},
	{"/history", 200, 200},	  {"/metrics", 200, 200},		   {"/overview", 200, 200},
	{"/events", 200, 200},
};
static const size_t n_expected = sizeof expected / sizeof expected[0];

static void
check_status(const char *path, int status)
{
	int actual = ask(path);

	if (actual != status)
		CHECK_FAIL("%s is answered with %d, expected %d", path, actual, status);
}

TEST(each_path_has_its_status_on_a_primary_and_on_a_standby)
{
	for (size_t i = 0; i < n_expected; i++)
	{
		view_server(1);
		check_status(expected[i].path, expected[i].primary);
		view_server(2);
		check_status(expected[i].path, expected[i].standby);
	}
}

TEST(r44_a_report_replica_gets_no_reads_from_a_load_balancer_or_a_pooler_unless_it_votes)
{
	view_server(3);
	view.report_replica = true;
	for (int votes = 0; votes <= 1; votes++)
	{
		view.members[2].voter = votes;
		check_status("/replica", votes ? 200 : 503);
		check_status("/read-only", votes ? 200 : 503);
		check_status("/async", votes ? 503 : 200);
		check_status("/readiness", 200);
		check_status("/events", 200);
		CHECK(strstr(response_bytes, votes ? "\"role\":\"standby\"" : "\"role\":\"report\"") != NULL);
	}
}

TEST(a_primary_whose_lease_is_out_is_none)
{
	view_server(1);
	view.server.writable = false;
	CHECK_INT(ask("/primary"), 503);
	CHECK_INT(ask("/leader"), 503);
	CHECK_INT(ask("/read-only"), 503);
	CHECK_INT(ask("/replica"), 503);
	CHECK_INT(ask("/readiness"), 503);
	CHECK_INT(ask("/health"), 200);
}

TEST(without_postgresql_only_the_process_is_alive)
{
	view_server(2);
	memset(&view.server, 0, sizeof view.server);
	for (size_t i = 0; i < n_expected; i++)
		check_status(expected[i].path, strcmp(expected[i].path, "/liveness") == 0 ? 200 : 503);
	CHECK_TEXT(response_bytes,
			   "{\"state\":\"stopped\",\"database_system_identifier\":\"7\",\"patroni\":{\"name\":\"replica1\"}}\n");
	CHECK_INT(ask("/elsewhere"), 404);
}

TEST(a_removed_server_says_so)
{
	view_server(2);
	view.server.running = false;
	view.server.removed = true;
	CHECK_INT(ask("/health"), 503);
	CHECK(strstr(response_bytes, "\"state\":\"removed\"") != NULL);
}

TEST(a_server_that_lets_no_client_in_yet_answers_all_the_same)
{
	view_server(2);
	view.server.running = false;
	CHECK_INT(ask("/replica"), 503);
	CHECK_INT(ask("/read-only"), 503);
	CHECK_INT(ask("/health"), 503);
	CHECK_INT(ask("/readiness"), 503);
	CHECK_INT(ask("/cluster"), 200);
	CHECK_INT(ask("/patroni"), 200);
	CHECK(strstr(response_bytes, "\"state\":\"starting\"") != NULL);
}

TEST(the_lag_is_that_of_what_a_standby_has_replayed)
{
	view_server(2);
	view.server.replayed_lsn = PRIMARY_LSN - 16 * 1024;
	CHECK_INT(ask("/replica"), 200);
	CHECK_INT(ask("/replica?lag=16384"), 200);
	CHECK_INT(ask("/replica?lag=16383"), 503);
	CHECK_INT(ask("/replica?lag=16kB"), 200);
	CHECK_INT(ask("/replica?lag=15kB"), 503);
	CHECK_INT(ask("/replica?lag=0"), 503);
	CHECK_INT(ask("/read-only?lag=1kB"), 503);
	CHECK_INT(ask("/replica?lag=9223372036854775807"), 200);
	view.primary_lsn = 0;
	CHECK_INT(ask("/replica?lag=1GB"), 503);
	CHECK_INT(ask("/replica"), 200);
}

TEST(a_limit_that_is_not_understood_is_refused)
{
	static const char *const wrong[] = {
		"", "x", "-1", "1X", "1kBx", "1k", "kB", "9223372036854775808", "9007199254740993kB"};
	char path[64];

	view_server(2);
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
	{
		(void) snprintf(path, sizeof path, "/replica?lag=%s", wrong[i]);
		check_status(path, 400);
	}
}

TEST(ready_is_who_streams_and_is_not_far_behind)
{
	view_server(2);
	view.server.replayed_lsn = PRIMARY_LSN - 2 * 1024 * 1024;
	CHECK_INT(ask("/readiness"), 503);
	CHECK_INT(ask("/readiness?mode=write"), 200);
	CHECK_INT(ask("/readiness?lag=2MB"), 200);
	view.members[1].lag_bytes = -1;
	CHECK_INT(ask("/readiness?lag=2MB"), 503);
	CHECK_INT(ask("/replica?replication_state=streaming"), 503);
	CHECK_INT(ask("/replica"), 200);
}

TEST(a_standby_of_two_servers_is_synchronous_since_each_commit_waits_for_it)
{
	view_server(2);
	view.n_members = 2;
	CHECK_INT(ask("/sync"), 200);
	CHECK_INT(ask("/read-only-sync"), 200);
	CHECK_INT(ask("/quorum"), 200);
	view.members[1].lag_bytes = -1;
	CHECK_INT(ask("/sync"), 503);
	CHECK_INT(ask("/quorum"), 503);
}

TEST(a_member_that_does_not_vote_is_asynchronous)
{
	view_server(3);
	view.members[2].voter = false;
	CHECK_INT(ask("/async"), 200);
	CHECK_INT(ask("/async?lag=1MB"), 200);
	CHECK_INT(ask("/quorum"), 503);
	CHECK_INT(ask("/sync"), 503);
}

TEST(no_client_is_sent_to_data_that_the_cluster_does_not_have)
{
	view_server(2);
	view.server.role = PGRAFT_ROLE_REJOINING;
	CHECK_INT(ask("/replica"), 503);
	view_server(2);
	view.members[1].node_id = 9;
	CHECK_INT(ask("/replica"), 503);
}

TEST(no_server_matches_a_tag)
{
	view_server(2);
	CHECK_INT(ask("/replica?tag_zone=a"), 503);
	CHECK_INT(ask("/replica?lag=1MB&tag_zone=a"), 503);
	CHECK_INT(ask("/replica?nametag_zone=a"), 200);
	view_server(1);
	CHECK_INT(ask("/primary?tag_zone=a"), 200);
}

TEST(only_what_is_there_can_be_read_and_nothing_be_changed)
{
	view_server(1);
	CHECK_INT(ask("/primary/"), 404);
	CHECK_INT(ask("/Primary"), 404);
	CHECK_INT(ask("/config"), 404);
	CHECK_INT(ask_with("POST", "/primary"), 405);
	CHECK_INT(ask_with("DELETE", "/nowhere"), 405);
	CHECK_INT(ask_with("HEAD", "/primary"), 200);
	CHECK_INT(ask_with("OPTIONS", "/primary"), 200);
}
