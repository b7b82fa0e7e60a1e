/*
 * knock.c
 *	  See knock.h.
 *
 * The postmaster forks for each connection, and logs it with log_connections.  So the last packet of the handshake is
 * held back, and a reset takes its place: the remote kernel has answered, and the postmaster never accepts.
 */
#include "net/peers/knock.h"

#include <netinet/tcp.h>

#include "core/types.h"
#include "net/clock.h"

/* Linux holds the packet back for 200 ms.  PostgreSQL logs the reset of an accepted connection, but not its close. */
#define RESET_WITHIN_MS 100

typedef struct Knock
{
	int32_t node_id;
	int64_t began_ms; /* 0: the handle is closed */
	uv_tcp_t tcp;
	uv_connect_t connect;
	PgraftKnocked knocked;
} Knock;

static Knock knocks[PGRAFT_MAX_NODES + 1];

static void
closed(uv_handle_t *handle)
{
	((Knock *) handle->data)->began_ms = 0;
}

static void
finish(Knock *knock, bool answered)
{
	const bool unseen = answered && pgraft_now_ms() - knock->began_ms < RESET_WITHIN_MS;

	if (uv_is_closing((uv_handle_t *) &knock->tcp))
		return;
	if (!unseen || uv_tcp_close_reset(&knock->tcp, closed) != 0)
		uv_close((uv_handle_t *) &knock->tcp, closed);
	knock->knocked(knock->node_id, answered);
}

static void
connected(uv_connect_t *connect, int status)
{
	finish(connect->data, status == 0);
}

/* If this fails, the check still works, and the postmaster sees it. */
static void
hold_back_acknowledgement(const uv_tcp_t *tcp)
{
	const int off = 0;
	uv_os_fd_t fd;

	if (uv_fileno((const uv_handle_t *) tcp, &fd) == 0)
		(void) setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &off, sizeof off);
}

void
pgraft_knock(uv_loop_t *loop, int32_t node_id, const struct sockaddr_in *address, int64_t timeout_ms,
			 PgraftKnocked knocked)
{
	Knock *knock = &knocks[node_id];

	if (knock->began_ms != 0)
	{
		if (pgraft_now_ms() - knock->began_ms >= timeout_ms)
			finish(knock, false);
		return;
	}
	if (uv_tcp_init_ex(loop, &knock->tcp, AF_INET) != 0)
		return;
	knock->node_id = node_id;
	knock->began_ms = pgraft_now_ms();
	knock->knocked = knocked;
	knock->tcp.data = knock->connect.data = knock;
	hold_back_acknowledgement(&knock->tcp);
	if (uv_tcp_connect(&knock->connect, &knock->tcp, (const struct sockaddr *) address, connected) != 0)
		finish(knock, false);
}
