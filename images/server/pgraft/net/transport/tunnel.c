/*
 * tunnel.c
 *	  Puts TLS under a connection, without its users knowing.
 *
 * libraft writes to a bare libuv stream.  So after the handshake a connection's stream is replaced by one end of a socket
 * pair, and the tunnel copies between the other end and the network, in the same loop.  The greeting then runs inside.
 *
 * The tunnel belongs to the connection during the handshake, and to itself afterwards.  When one side ends, it passes on
 * what that side had sent and closes the other, so a stream's owner sees the end of a peer as it does without TLS.  It
 * holds one record in each direction, and reads no more until that is passed on.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "net/transport/tls.h"
#include "net/transport/transport_private.h"

/* Small, so that a peer that stops reading soon shows in the write queue of the stream's owner. */
#define PAIR_BUFFER_BYTES (32 * 1024)

#define OUT_OF_RESOURCES "this server has no memory or file descriptors left for TLS"

typedef struct Record
{
	uint8_t bytes[PGRAFT_TLS_RECORD_SIZE];
	size_t size;
	size_t passed_on;
} Record;

typedef struct Side
{
	int fd; /* -1: none */
	uv_poll_t poll;
	int events; /* that the poll waits for */
} Side;

struct PgraftTunnel
{
	PgraftTransport *t;
	PgraftTunnel *next;
	PgraftConnection *connection; /* NULL after the handshake */
	PgraftSecured secured;
	char remote[PGRAFT_REFUSAL_HOST_SIZE];
	PgraftTls *tls;
	Side network; /* a duplicate of the connection's socket, so it has the same options */
	Side pair;
	bool closing;
	int n_handles;
	Record outgoing;
	Record incoming;
};

/* The other end of the pair.  Its owner frees it by the address of the handle. */
typedef struct TunnelStream
{
	uv_pipe_t pipe;
	struct sockaddr_in remote;
} TunnelStream;

bool
pgraft_stream_remote(const uv_stream_t *stream, struct sockaddr_in *remote)
{
	int size = sizeof *remote;

	if (stream->type == UV_NAMED_PIPE)
		*remote = ((const TunnelStream *) stream)->remote;
	else if (uv_tcp_getpeername((const uv_tcp_t *) stream, (struct sockaddr *) remote, &size) != 0)
		return false;
	return remote->sin_family == AF_INET;
}

/* ---- opening and closing ---- */

static void
side_closed(uv_handle_t *handle)
{
	PgraftTunnel *tunnel = handle->data;
	PgraftTransport *t = tunnel->t;
	PgraftTunnel **at = &t->tunnels;

	if (--tunnel->n_handles > 0)
		return;
	while (*at != tunnel)
		at = &(*at)->next;
	*at = tunnel->next;
	pgraft_tls_free(tunnel->tls);
	free(tunnel);
	pgraft_transport_maybe_closed(t);
}

/* Takes ownership of the descriptor, also if it fails. */
static bool
open_side(PgraftTunnel *tunnel, Side *side, int fd)
{
	if (uv_poll_init(tunnel->t->loop, &side->poll, fd) != 0)
	{
		close(fd);
		return false;
	}
	side->fd = fd;
	side->poll.data = tunnel;
	tunnel->n_handles++;
	return true;
}

static void
close_side(Side *side)
{
	if (side->fd < 0)
		return;
	uv_close((uv_handle_t *) &side->poll, side_closed);
	close(side->fd);
}

void
pgraft_tunnel_close(PgraftTunnel *tunnel)
{
	if (tunnel->closing)
		return;
	tunnel->closing = true;
	if (tunnel->connection != NULL)
		tunnel->connection->tunnel = NULL;
	close_side(&tunnel->network);
	close_side(&tunnel->pair);
}

/* ---- copying ---- */

static void side_ready(uv_poll_t *poll, int status, int events);

static bool
await(Side *side, int events)
{
	if (events == side->events)
		return true;
	side->events = events;
	return uv_poll_start(&side->poll, events, side_ready) == 0;
}

/* Adds the event that TLS waits for.  False if it waits for none. */
static bool
tls_waits(PgraftTlsResult result, int *network)
{
	if (result != PGRAFT_TLS_WANTS_READ && result != PGRAFT_TLS_WANTS_WRITE)
		return false;
	*network |= result == PGRAFT_TLS_WANTS_READ ? UV_READABLE : UV_WRITABLE;
	return true;
}

static bool
would_block(ssize_t n)
{
	return n < 0 && (errno == EAGAIN || errno == EINTR);
}

/*
 * Both functions copy until a side blocks, and add the event to wait for.  They return false if a side has ended.  The
 * pair's buffer bounds their work, because its other end is served by this thread.
 */
static bool
copy_out(PgraftTunnel *tunnel, int *network, int *pair)
{
	Record *record = &tunnel->outgoing;

	for (;; record->size = 0)
	{
		PgraftTlsResult result;

		if (record->size == 0)
		{
			const ssize_t n = read(tunnel->pair.fd, record->bytes, sizeof record->bytes);

			if (n <= 0)
			{
				*pair |= UV_READABLE;
				return would_block(n);
			}
			record->size = (size_t) n;
		}
		result = pgraft_tls_write(tunnel->tls, record->bytes, record->size);
		if (result != PGRAFT_TLS_DONE)
			return tls_waits(result, network);
	}
}

static bool
copy_in(PgraftTunnel *tunnel, int *network, int *pair)
{
	Record *record = &tunnel->incoming;

	for (;;)
	{
		ssize_t n;

		if (record->passed_on == record->size)
		{
			size_t size;
			const PgraftTlsResult result = pgraft_tls_read(tunnel->tls, record->bytes, sizeof record->bytes, &size);

			if (result == PGRAFT_TLS_FAILED)
				pgraft_transport_refuse(tunnel->t, tunnel->remote, pgraft_tls_failure(tunnel->tls));
			if (result != PGRAFT_TLS_DONE)
				return tls_waits(result, network);
			record->size = size;
			record->passed_on = 0;
		}
		n = send(tunnel->pair.fd, record->bytes + record->passed_on, record->size - record->passed_on, MSG_NOSIGNAL);
		if (n < 0)
		{
			*pair |= UV_WRITABLE;
			return would_block(n);
		}
		record->passed_on += (size_t) n;
	}
}

static void
copy(PgraftTunnel *tunnel)
{
	int network = 0;
	int pair = 0;

	if (!copy_out(tunnel, &network, &pair) || !copy_in(tunnel, &network, &pair) || !await(&tunnel->network, network) ||
		!await(&tunnel->pair, pair))
		pgraft_tunnel_close(tunnel);
}

void
pgraft_transport_flush(PgraftTransport *t)
{
	for (PgraftTunnel *tunnel = t->tunnels; tunnel != NULL; tunnel = tunnel->next)
		if (!tunnel->closing && tunnel->connection == NULL)
			copy(tunnel);
}

void
pgraft_tunnels_close(PgraftTransport *t)
{
	pgraft_transport_flush(t);
	for (PgraftTunnel *tunnel = t->tunnels; tunnel != NULL; tunnel = tunnel->next)
		pgraft_tunnel_close(tunnel);
}

/* ---- the handshake ---- */

/* Returns the stream for the tunnel's user, or NULL. */
static uv_stream_t *
open_pair(PgraftTunnel *tunnel, const uv_stream_t *socket)
{
	const int buffer = PAIR_BUFFER_BYTES;
	TunnelStream *end = raft_calloc(1, sizeof *end);
	uv_stream_t *stream = (uv_stream_t *) end;
	int fds[2];

	if (end == NULL || socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds) != 0)
	{
		raft_free(end);
		return NULL;
	}
	for (int i = 0; i < 2; i++)
		setsockopt(fds[i], SOL_SOCKET, SO_SNDBUF, &buffer, sizeof buffer);
	(void) pgraft_stream_remote(socket, &end->remote); /* without it, sin_family stays 0 */
	uv_pipe_init(tunnel->t->loop, &end->pipe, 0);
	if (!open_side(tunnel, &tunnel->pair, fds[0]) || uv_pipe_open(&end->pipe, fds[1]) != 0)
	{
		close(fds[1]);
		pgraft_stream_close(&stream);
	}
	return stream;
}

static void
fail_handshake(PgraftConnection *c, const char *why)
{
	c->failure = why;
	pgraft_transport_refuse(c->t, c->remote, why);
	pgraft_connection_abort(c);
}

static void
finish_handshake(PgraftTunnel *tunnel)
{
	PgraftConnection *c = tunnel->connection;
	uv_stream_t *stream = open_pair(tunnel, c->stream);

	if (stream == NULL)
	{
		fail_handshake(c, OUT_OF_RESOURCES);
		return;
	}
	pgraft_stream_close(&c->stream);
	c->stream = stream;
	stream->data = c;
	c->tunnel = NULL;
	tunnel->connection = NULL;
	tunnel->secured(c);

	/* Data may have come with the end of the handshake, and OpenSSL has it then, not the socket. */
	copy(tunnel);
}

static void
shake_hands(PgraftTunnel *tunnel)
{
	PgraftConnection *c = tunnel->connection;
	const PgraftTlsResult result = pgraft_tls_handshake(tunnel->tls);
	int network = 0;

	if (result == PGRAFT_TLS_DONE)
		finish_handshake(tunnel);
	else if (result == PGRAFT_TLS_FAILED)
		fail_handshake(c, pgraft_tls_failure(tunnel->tls));
	else if (!tls_waits(result, &network))
		fail_handshake(c, "it ended the connection during the TLS handshake");
	else if (!await(&tunnel->network, network))
		fail_handshake(c, OUT_OF_RESOURCES);
}

/* libuv stops a poll whose socket has an error.  The next read or write reports it, after the data that came before. */
static void
side_ready(uv_poll_t *poll, int status, int events)
{
	PgraftTunnel *tunnel = poll->data;

	if (status != 0)
		(poll == &tunnel->network.poll ? &tunnel->network : &tunnel->pair)->events = 0;
	if (tunnel->connection != NULL)
		shake_hands(tunnel);
	else
		copy(tunnel);
}

void
pgraft_tunnel_begin(PgraftConnection *c, const uint8_t *received, size_t n_received, PgraftSecured secured)
{
	PgraftTransport *t = c->t;
	PgraftTunnel *tunnel = calloc(1, sizeof *tunnel);
	int fd;

	if (tunnel != NULL)
		tunnel->t = t;
	if (tunnel == NULL || uv_fileno((uv_handle_t *) c->stream, &fd) != 0 || (fd = fcntl(fd, F_DUPFD_CLOEXEC, 0)) < 0 ||
		!open_side(tunnel, &tunnel->network, fd))
	{
		free(tunnel);
		fail_handshake(c, OUT_OF_RESOURCES);
		return;
	}
	tunnel->pair.fd = -1;
	tunnel->next = t->tunnels;
	t->tunnels = c->tunnel = tunnel;
	tunnel->connection = c;
	tunnel->secured = secured;
	memcpy(tunnel->remote, c->remote, sizeof tunnel->remote);
	tunnel->tls = pgraft_tls_new(fd, &t->config.keys, t->config.crypto, received, n_received);
	if (tunnel->tls == NULL)
		fail_handshake(c, OUT_OF_RESOURCES);
	else
		shake_hands(tunnel);
}
