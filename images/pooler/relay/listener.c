/*
 * listener.c
 *	  Admits clients, as many as there are descriptors and memory for.  Further ones wait in the kernel's queue: libuv
 *	  stops listening until the connection that it has announced is accepted.
 */
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "relay.h"

#define MAX_CONNECTIONS 10000
#define BACKLOG			4096
/* For libuv and for resolving names. */
#define RESERVED_DESCRIPTORS 32
#define WARNING_PERIOD_MS	 60000

static union
{
	uv_stream_t stream;
	uv_pipe_t pipe;
	uv_tcp_t tcp;
} listener;

static long places = MAX_CONNECTIONS; /* that are free */
static bool deferred;				  /* a client is announced and not accepted */

void
accept_deferred(void)
{
	if (deferred && places > 0 && accept_connection(&listener.stream))
	{
		deferred = false;
		places--;
	}
}

void
release_place(void)
{
	places++;
	accept_deferred();
}

bool
is_crowded(void)
{
	return deferred;
}

static void
announced(uv_stream_t *unused, int status)
{
	static uint64_t quiet_until;

	(void) unused;
	if (status != 0)
		return;
	deferred = true;
	accept_deferred();
	if (deferred && uv_now(uv_default_loop()) >= quiet_until)
	{
		quiet_until = uv_now(uv_default_loop()) + WARNING_PERIOD_MS;
		fprintf(stderr, "pgraft-relay: too many connections; new ones wait until others end\n");
	}
}

static void
start_listening(const char *where)
{
	struct rlimit files;

	/* A connection has two descriptors. */
	if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur < RESERVED_DESCRIPTORS + 2 * MAX_CONNECTIONS)
		places = ((long) files.rlim_cur - RESERVED_DESCRIPTORS) / 2;
	expect_done(uv_listen(&listener.stream, BACKLOG, announced), where);
}

void
listen_on_socket(const char *path)
{
	unlink(path);
	expect_done(uv_pipe_init(uv_default_loop(), &listener.pipe, 0), "make a socket");
	expect_done(uv_pipe_bind(&listener.pipe, path), path);
	start_listening(path);
}

static int
bind_to(const char *host, int port)
{
	struct sockaddr_storage address;

	if (uv_ip4_addr(host, port, (struct sockaddr_in *) &address) != 0)
		expect_done(uv_ip6_addr(host, port, (struct sockaddr_in6 *) &address), host);
	return uv_tcp_bind(&listener.tcp, (struct sockaddr *) &address, 0);
}

void
listen_on_port(const char *host, int port)
{
	expect_done(uv_tcp_init(uv_default_loop(), &listener.tcp), "make a socket");
	if (strcmp(host, "*") != 0)
		expect_done(bind_to(host, port), host);
	else if (bind_to("::", port) != 0) /* takes IPv4 too, but the kernel may lack IPv6 */
		expect_done(bind_to("0.0.0.0", port), host);
	/* Accepted sockets inherit both. */
	expect_done(uv_tcp_nodelay(&listener.tcp, 1), host);
	enable_client_keepalive(&listener.tcp);
	start_listening(host);
}
