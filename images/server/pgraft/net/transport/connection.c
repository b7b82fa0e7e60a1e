/*
 * connection.c
 *	  A connection during its greeting, the handshake that authenticates both sides.
 *
 * It is either released (libraft or net/peers takes the stream) or aborted (the handle is closed and the dialler is
 * notified). It is freed once it has no open handle and no pending DNS lookup.
 */
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "net/clock.h"
#include "net/transport/transport_private.h"

/* A busy network can stall this long, however short the election timeout is. */
#define MIN_USER_TIMEOUT_MS 1000

static void
begin_greeting(PgraftGreeting *greeting, const PgraftTransportConfig *config)
{
	const PgraftKeys *keys = &config->keys;

	pgraft_greeting_init(greeting, config->crypto, keys->key[0].bytes, keys->key[0].size, &config->self);
	for (int i = 1; i < keys->n; i++)
		pgraft_greeting_accept_key(greeting, keys->key[i].bytes, keys->key[i].size);
}

PgraftConnection *
pgraft_connection_new(PgraftTransport *t)
{
	PgraftConnection *c = calloc(1, sizeof *c);

	if (c == NULL)
		return NULL;
	c->t = t;
	c->deadline_ms = pgraft_now_ms() + PGRAFT_GREETING_TIMEOUT_MS;
	c->failure = "it did not answer in time";
	c->write.data = c->connect.data = c->resolver.data = c;
	begin_greeting(&c->greeting, &t->config);
	c->next = t->connections;
	t->connections = c;
	return c;
}

int
pgraft_connection_open(PgraftConnection *c)
{
	uv_tcp_t *tcp = raft_malloc(sizeof *tcp);
	int rc;

	if (tcp == NULL)
		return UV_ENOMEM;
	rc = uv_tcp_init(c->t->loop, tcp);
	if (rc != 0)
	{
		raft_free(tcp);
		return rc;
	}
	c->stream = (uv_stream_t *) tcp;
	c->stream->data = c;
	return 0;
}

/*
 * Drops a stream whose peer acknowledges nothing for an election timeout. After a partition, new streams then reach the
 * peer without waiting for TCP's retransmission backoff.
 */
void
pgraft_connection_tune(const PgraftTransport *t, uv_tcp_t *tcp)
{
	int one = 1;
	int three = 3;
	unsigned user_timeout = t->config.silence_ms > MIN_USER_TIMEOUT_MS ? t->config.silence_ms : MIN_USER_TIMEOUT_MS;
	int fd;

	uv_tcp_nodelay(tcp, 1);
	if (uv_fileno((uv_handle_t *) tcp, &fd) != 0)
		return;
	setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof one);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &one, sizeof one);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &one, sizeof one);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &three, sizeof three);
	setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &user_timeout, sizeof user_timeout);
}

static void
unlink_connection(PgraftConnection *c)
{
	PgraftConnection **at = &c->t->connections;

	while (*at != c)
		at = &(*at)->next;
	*at = c->next;
	if (c->incoming)
		c->t->n_incoming--;
}

/* Notifies the dialler exactly once, without waiting for a pending DNS lookup. */
static void
report_failed_dial(PgraftConnection *c)
{
	PgraftDialled done = c->done;

	c->done = NULL;
	if (done != NULL)
		done(c->done_arg, NULL, c->t->closing ? RAFT_CANCELED : RAFT_NOCONNECTION, c->failure);
}

void
pgraft_connection_maybe_free(PgraftConnection *c)
{
	PgraftTransport *t = c->t;

	if (!c->aborted || c->stream != NULL)
		return;
	report_failed_dial(c);
	if (c->resolving)
		return;
	unlink_connection(c);
	free(c);
	pgraft_transport_maybe_closed(t);
}

static void
aborted_closed(uv_handle_t *handle)
{
	PgraftConnection *c = handle->data;

	raft_free(c->stream);
	c->stream = NULL;
	pgraft_connection_maybe_free(c);
}

void
pgraft_connection_abort(PgraftConnection *c)
{
	if (c->aborted)
		return;
	c->aborted = true;
	if (!c->incoming && !c->resolved)
		pgraft_doubt_address(c->t, c->address);
	if (c->tunnel != NULL)
		pgraft_tunnel_close(c->tunnel);
	if (c->resolving)
		uv_cancel((uv_req_t *) &c->resolver);
	if (c->stream == NULL)
		pgraft_connection_maybe_free(c);
	else if (!uv_is_closing((uv_handle_t *) c->stream))
		uv_close((uv_handle_t *) c->stream, aborted_closed);
}

uv_stream_t *
pgraft_connection_release(PgraftConnection *c)
{
	uv_stream_t *stream = c->stream;

	pgraft_plain_remember(c);
	uv_read_stop(stream);
	stream->data = NULL;
	c->stream = NULL;
	unlink_connection(c);
	return stream;
}

static void
alloc_buffer(uv_handle_t *handle, size_t suggested_size, uv_buf_t *buf)
{
	PgraftConnection *c = handle->data;

	*buf = uv_buf_init((char *) c->reading, (unsigned) c->missing);
}

void
pgraft_connection_read(PgraftConnection *c, uint8_t *into, size_t size, uv_read_cb cb)
{
	c->reading = into;
	c->missing = size;
	if (uv_read_start(c->stream, alloc_buffer, cb) != 0)
		pgraft_connection_abort(c);
}

/* Accounts for one read; returns true when the message is complete. Bytes after the message stay unread. */
bool
pgraft_connection_advance(PgraftConnection *c, ssize_t nread)
{
	if (c->aborted)
		return false;
	if (nread < 0)
	{
		c->failure =
			"it ended the connection during the greeting, as a server with another node id or another key does, "
			"or one that requires TLS";
		pgraft_connection_abort(c);
		return false;
	}
	c->reading += nread;
	c->missing -= (size_t) nread;
	if (c->missing > 0)
		return false;
	uv_read_stop(c->stream);
	return true;
}
