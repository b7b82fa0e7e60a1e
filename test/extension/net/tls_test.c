/*
 * tls_test.c
 *	  TLS between two real transports, seen and disturbed from a relay between them (fuzz/support/link.h).
 */
#include <sys/resource.h>

#include "check.h"
#include "fuzz/support/link.h"

#define ACCEPT	PGRAFT_LINKS_ACCEPT
#define DIAL	PGRAFT_LINKS_DIAL
#define REQUIRE PGRAFT_LINKS_REQUIRE

static LinkEnd *const caller = &the_link.caller;
static LinkEnd *const listener = &the_link.listener;

#define PASS_UNTIL(condition) \
	do \
	{ \
		LINK_UNTIL(condition, link_pass_both(SIZE_MAX)); \
		CHECK(condition); \
	} while (0)

#define CHECK_LOGGED(text) CHECK(strstr(the_link.log, text) != NULL)

static bool
connects(void)
{
	link_dial();
	PASS_UNTIL(the_link.failure != NULL || (caller->authenticated && listener->authenticated));
	return the_link.failure == NULL;
}

static void
connect_with(PgraftLinks caller_links, PgraftLinks listener_links)
{
	link_open("k", caller_links, "k", listener_links);
	HOLDS(connects());
}

static void
deliver(size_t size)
{
	link_write(size);
	PASS_UNTIL(the_link.n_received == the_link.n_written);
}

TEST(without_TLS_the_relay_reads_the_rows_and_the_greeting)
{
	connect_with(ACCEPT, ACCEPT);
	deliver(100);
	CHECK(link_has_seen(LINK_TEXT) && link_has_seen(fuzz_self.address));
	link_close();
}

TEST(with_TLS_it_reads_neither)
{
	connect_with(DIAL, DIAL);
	deliver(100);
	CHECK(the_link.n_seen < sizeof the_link.seen);
	CHECK(!link_has_seen(LINK_TEXT) && !link_has_seen(fuzz_self.address));
	link_close();
}

TEST(all_steps_reach_each_other_except_plain_text_where_TLS_is_required)
{
	for (PgraftLinks from = ACCEPT; from <= REQUIRE; from++)
		for (PgraftLinks to = ACCEPT; to <= REQUIRE; to++)
		{
			const bool refused = from == ACCEPT && to == REQUIRE;

			link_open("k", from, "k", to);
			CHECK_INT(connects(), !refused);
			CHECK_INT(the_link.seen[0] == 22, from != ACCEPT);
			CHECK_INT(listener->refusals, refused);
			if (refused)
				CHECK_LOGGED("connection with 127.0.0.1 refused: it does not use TLS, which this server requires");
			link_close();
		}
}

TEST(adjacent_steps_of_a_key_rotation_reach_each_other_in_both_directions)
{
	static const char *const steps[] = {"k", "kn", "nk", "n"};

	for (int i = 0; i < 3; i++)
		for (int back = 0; back < 2; back++)
		{
			link_open(steps[i + back], REQUIRE, steps[i + 1 - back], REQUIRE);
			CHECK(connects());
			link_close();
		}
}

TEST(another_key_is_refused_and_both_sides_say_so)
{
	link_open("x", REQUIRE, "kn", REQUIRE);
	CHECK(!connects());
	CHECK(!listener->authenticated && listener->refusals == 1 && caller->refusals == 1);
	CHECK_LOGGED("127.0.0.1 refused: not authenticated: it uses TLS with another key");
	CHECK_TEXT(the_link.failure, "not authenticated: the TLS handshake failed, as it does with another key");
	link_close();
}

TEST(reloaded_keys_count_for_the_next_handshake)
{
	const PgraftKeys next = link_keys("n");

	link_open("k", REQUIRE, "x", REQUIRE);
	pgraft_transport_use_keys(caller->t, &next);
	pgraft_transport_use_keys(listener->t, &next);
	CHECK(connects());
	link_close();
}

TEST(a_handshake_and_data_arrive_one_byte_at_a_time)
{
	link_open("k", REQUIRE, "k", REQUIRE);
	link_dial();
	LINK_UNTIL(caller->authenticated && listener->authenticated, link_pass_both(1));
	HOLDS(caller->stream != NULL);
	link_write(300);
	LINK_UNTIL(the_link.n_received == 300, link_pass_both(1));
	CHECK_INT(the_link.n_received, 300);
	link_close();
}

TEST(a_changed_record_is_not_passed_on_and_ends_the_stream)
{
	connect_with(REQUIRE, REQUIRE);
	link_write(100);
	LINK_UNTIL(link_pass(caller, 50, 1) > 0, link_turn());
	PASS_UNTIL(listener->ended && caller->ended);
	CHECK_INT(the_link.n_received, 0);
	CHECK_LOGGED("a TLS record was changed on its way");
	link_close();
}

TEST(a_close_or_a_reset_reaches_both_owners_after_the_data_before_it)
{
	for (int reset = 0; reset < 2; reset++)
	{
		connect_with(REQUIRE, REQUIRE);
		link_write(100);
		LINK_UNTIL(link_pass(caller, SIZE_MAX, 0) > 0, link_turn());
		link_cut(caller, reset);
		link_cut(listener, reset);

		/* Without a timer: the loop blocks until there is an event. */
		for (int turns = 0; turns < 6 && !(caller->ended && listener->ended); turns++)
			uv_run(&the_link.loop, UV_RUN_ONCE);
		CHECK(caller->ended && listener->ended);
		CHECK_INT(the_link.n_received, 100);
		CHECK_TEXT(the_link.log, "");
		link_close();
	}
}

TEST(a_peer_that_does_not_read_fills_the_write_queue_and_gets_everything_later)
{
	connect_with(REQUIRE, REQUIRE);
	uv_read_stop(listener->stream);
	while (uv_stream_get_write_queue_size(caller->stream) < 1024 * 1024 && the_link.n_written < 100 * 1024 * 1024)
	{
		link_write(16384);
		link_pass_both(SIZE_MAX);
	}
	CHECK(uv_stream_get_write_queue_size(caller->stream) >= 1024 * 1024);
	uv_read_start(listener->stream, link_alloc, link_read);
	PASS_UNTIL(uv_stream_get_write_queue_size(caller->stream) == 0);

	/* Some of it is still in the tunnel. */
	pgraft_stream_close(&caller->stream);
	PASS_UNTIL(listener->ended);
	CHECK_INT(the_link.n_received, the_link.n_written);
	link_close();
}

TEST(what_was_written_just_before_a_close_arrives)
{
	connect_with(REQUIRE, REQUIRE);
	link_write(20000);
	pgraft_stream_close(&caller->stream);
	PASS_UNTIL(listener->ended);
	CHECK_INT(the_link.n_received, 20000);
	link_close();
}

TEST(a_flush_sends_without_another_turn_of_the_loop)
{
	connect_with(REQUIRE, REQUIRE);
	link_write(100);
	CHECK_INT(link_pass(caller, SIZE_MAX, 0), 0);
	pgraft_transport_flush(caller->t);
	CHECK(link_pass(caller, SIZE_MAX, 0) > 100);
	link_close();
}

/* The transport's own socket that is connected to this port, or -1. */
static int
socket_to(int port)
{
	for (int fd = 0; fd < LINK_MAX_FD; fd++)
	{
		struct sockaddr_in peer = {0};
		socklen_t length = sizeof peer;

		if (getpeername(fd, (struct sockaddr *) &peer, &length) == 0 && peer.sin_family == AF_INET &&
			ntohs(peer.sin_port) == port)
			return fd;
	}
	return -1;
}

static int
option_of(int fd, int level, int name)
{
	int value = -1;
	socklen_t length = sizeof value;

	getsockopt(fd, level, name, &value, &length);
	return value;
}

TEST(the_real_socket_has_the_timeouts_and_the_stream_knows_its_address)
{
	struct sockaddr_in remote;
	int fd;

	connect_with(REQUIRE, REQUIRE);
	fd = socket_to(the_link.relay_port);
	CHECK_INT(option_of(fd, IPPROTO_TCP, TCP_USER_TIMEOUT), 60000);
	CHECK_INT(option_of(fd, IPPROTO_TCP, TCP_NODELAY), 1);
	CHECK_INT(option_of(fd, SOL_SOCKET, SO_KEEPALIVE), 1);
	CHECK(pgraft_stream_remote(caller->stream, &remote));
	CHECK_INT(ntohs(remote.sin_port), the_link.relay_port);
	CHECK(pgraft_stream_remote(listener->stream, &remote));
	CHECK_INT(ntohl(remote.sin_addr.s_addr), INADDR_LOOPBACK);
	link_close();
}

TEST(a_handshake_that_stalls_is_given_up_by_both_sides)
{
	link_open("k", REQUIRE, "k", REQUIRE);
	link_dial();
	LINK_UNTIL(link_pass(caller, 20, 0) > 0, link_turn());
	uv_timer_again(&caller->t->sweeper);
	uv_timer_again(&listener->t->sweeper);
	LINK_UNTIL(the_link.failure != NULL && listener->refusals > 0, uv_run(&the_link.loop, UV_RUN_ONCE));
	link_turn();
	CHECK_LOGGED("it did not greet in time");
	CHECK(the_link.failure != NULL && caller->t->tunnels == NULL && listener->t->tunnels == NULL);
	link_close();
}

TEST(without_free_descriptors_a_handshake_fails_and_leaks_nothing)
{
	struct rlimit usual;
	int failures = 0;

	getrlimit(RLIMIT_NOFILE, &usual);
	for (int spare = 0; spare < 8; spare++)
	{
		struct rlimit few = usual;

		link_open("k", REQUIRE, "k", REQUIRE);
		link_dial();
		few.rlim_cur = (rlim_t) (link_count_descriptors() + spare);
		setrlimit(RLIMIT_NOFILE, &few);
		PASS_UNTIL(the_link.failure != NULL || listener->authenticated);
		setrlimit(RLIMIT_NOFILE, &usual);
		failures += strstr(the_link.log, "no memory or file descriptors left for TLS") != NULL;
		link_close();
	}
	CHECK(failures > 0 && failures < 8);
}

TEST(a_caller_that_begins_to_dial_with_TLS_ends_its_plain_stream)
{
	connect_with(ACCEPT, ACCEPT);
	pgraft_transport_use_links(listener->t, DIAL);
	deliver(10);
	pgraft_transport_use_links(caller->t, DIAL);
	PASS_UNTIL(caller->ended && listener->ended);
	link_close();
}

TEST(a_listener_that_begins_to_require_TLS_ends_a_plain_stream)
{
	connect_with(ACCEPT, DIAL);
	pgraft_transport_use_links(listener->t, REQUIRE);
	PASS_UNTIL(caller->ended && listener->ended);
	link_close();
}

TEST(a_plain_greeting_that_is_under_way_ends_too)
{
	link_open("k", ACCEPT, "k", DIAL);
	link_dial();
	LINK_UNTIL(link_pass(caller, 20, 0) > 0, link_turn());
	LINK_UNTIL(listener->t->connections != NULL && listener->t->connections->plain, link_turn());
	pgraft_transport_use_links(listener->t, REQUIRE);
	PASS_UNTIL(the_link.failure != NULL);
	CHECK(!listener->authenticated);
	link_close();
}

TEST(another_socket_with_the_descriptor_of_a_closed_plain_stream_is_left_alone)
{
	int fd;
	int pair[2];

	connect_with(ACCEPT, ACCEPT);
	CHECK_INT(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
	uv_fileno((uv_handle_t *) caller->stream, &fd);
	pgraft_stream_close(&caller->stream);
	CHECK_INT(dup2(pair[0], fd), fd);
	pgraft_transport_use_links(caller->t, REQUIRE);
	CHECK_INT(send(fd, "x", 1, MSG_NOSIGNAL), 1);
	close(fd);
	close(pair[0]);
	close(pair[1]);
	link_close();
}

TEST(a_stream_with_TLS_outlives_every_step)
{
	connect_with(DIAL, ACCEPT);
	for (int links = REQUIRE; links >= ACCEPT; links--)
	{
		pgraft_transport_use_links(caller->t, (PgraftLinks) links);
		pgraft_transport_use_links(listener->t, (PgraftLinks) links);
		deliver(10);
	}
	link_close();
}
