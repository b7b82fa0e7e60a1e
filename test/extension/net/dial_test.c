/*
 * dial_test.c
 *	  Dials a peer that takes a second to connect: its backlog is full at first, so the kernel has to resend the SYN.
 */
#include <arpa/inet.h>
#include <stdlib.h>
#include <unistd.h>

#include "check.h"
#include "greeting_sides.h"
#include "net/transport/transport.h"

#define BACKLOG_FULL_MS 100

static uv_loop_t loop;
static int listener;
static bool connected;

static void
ignore_line(const char *message)
{
}

static void
dial_ended(void *arg, uv_stream_t *stream, int status, const char *why)
{
	uv_stop(&loop);
}

/* The first connection is the one that filled the backlog.  Closing the second ends the dial. */
static void
accept_next(uv_timer_t *timer)
{
	int *accepted = timer->data;
	const int fd = accept(listener, NULL, NULL);

	if (fd < 0)
		return;
	close(fd);
	connected = ++*accepted > 1;
}

/* Listens with a full backlog, and returns the socket that fills it. */
static int
listen_slowly(char *address, size_t size)
{
	struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t length = sizeof at;
	const int filler = socket(AF_INET, SOCK_STREAM, 0);

	listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
	CHECK_INT(bind(listener, (struct sockaddr *) &at, length), 0);
	CHECK_INT(listen(listener, 0), 0);
	CHECK_INT(getsockname(listener, (struct sockaddr *) &at, &length), 0);
	CHECK_INT(connect(filler, (struct sockaddr *) &at, length), 0);
	snprintf(address, size, "127.0.0.1:%u", ntohs(at.sin_port));
	return filler;
}

static void
transport_closed(struct raft_uv_transport *transport)
{
	free(transport->impl);
}

static bool
connects_with(unsigned election_timeout_ms)
{
	uint64_t counted = 0;
	PgraftTransportConfig config = {
		.self = {.node_id = 1, .postgres_port = 5432, .name = "node1", .address = "127.0.0.1:7001"},
		.listen_host = "127.0.0.1",
		.keys = {.n = 1, .key = {{.size = 32}}},
		.silence_ms = election_timeout_ms,
		.crypto = &crypto,
		.log = ignore_line,
		.refusals = &counted,
		.silent = &counted,
	};
	char address[PGRAFT_ADDRESS_SIZE];
	const int filler = listen_slowly(address, sizeof address);
	int accepted = 0;
	uv_timer_t timer = {.data = &accepted};
	PgraftTransport *transport;

	connected = false;
	uv_loop_init(&loop);
	transport = pgraft_transport_new(&loop, &config);
	CHECK(pgraft_transport_listen(transport));
	uv_timer_init(&loop, &timer);
	uv_timer_start(&timer, accept_next, BACKLOG_FULL_MS, BACKLOG_FULL_MS);
	CHECK(pgraft_transport_dial(transport, PGRAFT_STREAM_PEER, 2, address, dial_ended, NULL));
	uv_run(&loop, UV_RUN_DEFAULT);

	uv_close((uv_handle_t *) &timer, NULL);
	pgraft_transport_raft(transport)->close(pgraft_transport_raft(transport), transport_closed);
	uv_run(&loop, UV_RUN_DEFAULT);
	CHECK_INT(uv_loop_close(&loop), 0);
	close(filler);
	close(listener);
	return connected;
}

TEST(with_the_default_election_timeout_a_member_does_not_wait_for_a_resent_SYN)
{
	CHECK(!connects_with(1000));
}

TEST(with_a_longer_election_timeout_it_connects_over_a_slow_network)
{
	CHECK(connects_with(10000));
}
