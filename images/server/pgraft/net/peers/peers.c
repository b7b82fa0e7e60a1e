/*
 * peers.c
 *	  See peers.h. This file has the outgoing connections, incoming.c the incoming ones.
 */
#include "net/peers/peers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "net/peers/peers_private.h"

#define REDIAL_MS		 100
#define MAX_UNSENT_BYTES (64 * 1024)

PgraftPeers pgraft_peers;

typedef struct Sending
{
	uv_write_t write;
	uint8_t frame[];
} Sending;

static void dial(PgraftOutgoing *conn);

static void
redial_due(uv_timer_t *timer)
{
	dial(timer->data);
}

static void
redial_later(PgraftOutgoing *conn)
{
	uv_timer_start(&conn->redial, redial_due, REDIAL_MS, 0);
}

static void
close_outgoing(PgraftOutgoing *conn)
{
	pgraft_stream_close(&conn->stream);
	/* The next connection may lead to another version. */
	pgraft_peers.from[conn->node_id].last_type = 0;
	redial_later(conn);
	pgraft_peers.config.disconnected(conn->node_id);
}

static void
alloc_buffer(uv_handle_t *handle, size_t suggested_size, uv_buf_t *buf)
{
	PgraftOutgoing *conn = handle->data;

	*buf =
		uv_buf_init((char *) conn->received + conn->n_received, (unsigned) (sizeof conn->received - conn->n_received));
}

static void
on_read(uv_stream_t *stream, ssize_t nread, const uv_buf_t *buf)
{
	PgraftOutgoing *conn = stream->data;

	if (nread > 0)
		conn->n_received += (size_t) nread;
	if (nread < 0 || !pgraft_peers_take_replies(conn))
		close_outgoing(conn);
}

static void
record_address(PgraftOutgoing *conn)
{
	if (!pgraft_stream_remote(conn->stream, &conn->reached))
		conn->reached.sin_family = 0;
}

static void
dialled(void *arg, uv_stream_t *stream, int status, const char *why)
{
	PgraftOutgoing *conn = arg;

	conn->dialling = false;
	conn->failure = why;
	if (status == RAFT_CANCELED)
		return;
	if (status != 0)
	{
		redial_later(conn);
		return;
	}
	conn->stream = stream;
	conn->n_received = 0;
	conn->last_type = 0;
	stream->data = conn;
	record_address(conn);
	if (strcmp(conn->address, conn->dialled) != 0 || uv_read_start(stream, alloc_buffer, on_read) != 0)
		close_outgoing(conn);
	else
		pgraft_peers.config.connected(conn->node_id);
}

static void
dial(PgraftOutgoing *conn)
{
	PgraftPeersConfig *config = &pgraft_peers.config;

	if (conn->address[0] == '\0' || conn->dialling || conn->stream != NULL)
		return;
	strcpy(conn->dialled, conn->address);
	conn->dialling = true;
	if (!pgraft_transport_dial(config->transport, PGRAFT_STREAM_PEER, conn->node_id, conn->address, dialled, conn))
	{
		conn->dialling = false;
		redial_later(conn);
	}
}

void
pgraft_peers_connect(int32_t node_id, const char *address)
{
	PgraftOutgoing *conn;

	if (!pgraft_peer_id_valid(node_id) || strcmp(pgraft_peers.to[node_id].address, address) == 0)
		return;
	conn = &pgraft_peers.to[node_id];
	snprintf(conn->address, sizeof conn->address, "%s", address);
	conn->failure = "";
	conn->reached.sin_family = 0;
	if (conn->stream != NULL)
		close_outgoing(conn);
	else
		dial(conn);
}

static void
sent(uv_write_t *write, int status)
{
	uv_stream_t *stream = write->handle;

	free(write->data);
	if (status != 0 && !uv_is_closing((uv_handle_t *) stream))
		close_outgoing(stream->data);
}

/* Returns the size of the frame, or 0 if the peer cannot be sent this message. */
static size_t
encode_for(int32_t node_id, PgraftPeerMessage message, uint8_t *frame)
{
	if (pgraft_peers_streams(node_id).to == NULL ||
		!(pgraft_peer_reads(pgraft_peers.from[node_id].last_type, message.type) ||
		  pgraft_peer_reads(pgraft_peers.to[node_id].last_type, message.type)))
		return 0;
	message.last_type = PGRAFT_PEER_LAST_TYPE;
	return pgraft_peer_message_encode(&message, frame, PGRAFT_PEER_FRAME_SIZE);
}

void
pgraft_peers_send(int32_t node_id, const PgraftPeerMessage *message)
{
	uint8_t frame[PGRAFT_PEER_FRAME_SIZE];
	size_t size = encode_for(node_id, *message, frame);
	PgraftOutgoing *conn;
	Sending *sending;
	uv_buf_t buf;

	if (size == 0)
		return;
	conn = &pgraft_peers.to[node_id];
	sending = malloc(sizeof *sending + size);
	if (sending == NULL)
		return;
	sending->write.data = sending;
	memcpy(sending->frame, frame, size);
	buf = uv_buf_init((char *) sending->frame, (unsigned) size);
	if (uv_write(&sending->write, conn->stream, &buf, 1, sent) != 0)
		free(sending);
	else if (uv_stream_get_write_queue_size(conn->stream) > MAX_UNSENT_BYTES)
		close_outgoing(conn);
}

PgraftPeerStreams
pgraft_peers_streams(int32_t node_id)
{
	if (!pgraft_peer_id_valid(node_id))
		return (PgraftPeerStreams){NULL, NULL};
	return (PgraftPeerStreams){.to = pgraft_peers.to[node_id].stream, .from = pgraft_peers.from[node_id].stream};
}

const char *
pgraft_peers_address(int32_t node_id)
{
	return pgraft_peers_streams(node_id).to != NULL ? pgraft_peers.to[node_id].address : "";
}

const char *
pgraft_peers_failure(int32_t node_id)
{
	return pgraft_peer_id_valid(node_id) ? pgraft_peers.to[node_id].failure : "";
}

void
pgraft_peers_init(const PgraftPeersConfig *config)
{
	pgraft_peers.config = *config;
	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
	{
		pgraft_peers.to[id].node_id = pgraft_peers.from[id].node_id = id;
		pgraft_peers.to[id].failure = "";
		uv_timer_init(config->loop, &pgraft_peers.to[id].redial);
		pgraft_peers.to[id].redial.data = &pgraft_peers.to[id];
	}
}
