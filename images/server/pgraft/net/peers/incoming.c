/*
 * incoming.c
 *	  See peers.h. Reads and decodes the messages on incoming peer connections.
 */
#include <stdio.h>
#include <string.h>

#include "net/clock.h"
#include "net/peers/peers_private.h"

#define ERROR_LOG_INTERVAL_MS 10000

void
pgraft_peers_close_incoming(PgraftIncoming *conn)
{
	pgraft_stream_close(&conn->stream);
	conn->last_type = 0;
	pgraft_peers.config.disconnected(conn->node_id);
}

static void
close_with_error(PgraftIncoming *conn, const char *why)
{
	int64_t now = pgraft_now_ms();
	char message[160];

	(*pgraft_peers.config.errors)++;
	if (pgraft_peers.last_error_log_ms == 0 || now - pgraft_peers.last_error_log_ms >= ERROR_LOG_INTERVAL_MS)
	{
		snprintf(message, sizeof message, "peer connection from node %d closed: %s", conn->node_id, why);
		pgraft_peers.config.log(message);
		pgraft_peers.last_error_log_ms = now;
	}
	pgraft_peers_close_incoming(conn);
}

static void
deliver(PgraftIncoming *conn, const uint8_t *payload, size_t size)
{
	PgraftPeerMessage message;
	const char *why;

	if (pgraft_peer_message_is_later(payload, size))
		return;
	if (!pgraft_peer_message_decode(payload, size, &message, &why))
	{
		close_with_error(conn, why);
		return;
	}
	if (message.type == PGRAFT_PEER_PRESENT)
		conn->last_type = message.last_type;
	pgraft_peers.config.message(conn->node_id, &message);
}

/* Delivers the first message and returns its size, or 0 if it is incomplete. May close the connection. */
static size_t
take_message(PgraftIncoming *conn, const uint8_t *bytes, size_t size)
{
	size_t message_size;

	switch (pgraft_peer_frame(bytes, size, &message_size))
	{
		case PGRAFT_FRAME_PARTIAL:
			return 0;
		case PGRAFT_FRAME_COMPLETE:
			deliver(conn, bytes + PGRAFT_PEER_HEADER_SIZE, message_size);
			return PGRAFT_PEER_HEADER_SIZE + message_size;
		case PGRAFT_FRAME_INVALID:
			close_with_error(conn, "no message has that length");
	}
	return 0;
}

static void
take_messages(PgraftIncoming *conn)
{
	uv_stream_t *stream = conn->stream;
	size_t taken = 0;
	size_t n;

	do
	{
		n = take_message(conn, conn->received + taken, conn->n_received - taken);
		taken += n;
	} while (n > 0 && conn->stream == stream);
	if (conn->stream != stream)
		return;
	conn->n_received -= taken;
	memmove(conn->received, conn->received + taken, conn->n_received);
}

/* A partial frame is always shorter than the buffer, so there is room. */
static void
alloc_buffer(uv_handle_t *handle, size_t suggested_size, uv_buf_t *buf)
{
	PgraftIncoming *conn = handle->data;

	*buf =
		uv_buf_init((char *) conn->received + conn->n_received, (unsigned) (sizeof conn->received - conn->n_received));
}

static void
on_read(uv_stream_t *stream, ssize_t nread, const uv_buf_t *buf)
{
	PgraftIncoming *conn = stream->data;

	if (nread < 0)
	{
		pgraft_peers_close_incoming(conn);
		return;
	}
	conn->n_received += (size_t) nread;
	take_messages(conn);
}

/* A peer redials only after losing its connection, which this side may not have noticed yet. */
void
pgraft_peers_accept(int32_t node_id, uv_stream_t *stream)
{
	PgraftIncoming *conn;

	if (!pgraft_peer_id_valid(node_id))
	{
		pgraft_stream_close(&stream);
		return;
	}
	conn = &pgraft_peers.from[node_id];
	if (conn->stream != NULL)
		pgraft_peers_close_incoming(conn);
	conn->n_received = 0;
	conn->stream = stream;
	stream->data = conn;
	if (uv_read_start(stream, alloc_buffer, on_read) != 0)
		pgraft_peers_close_incoming(conn);
}
