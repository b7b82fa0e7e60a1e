/*
 * replies.c
 *	  See peers.h. Writes replies on incoming peer connections, and reads them on outgoing ones.
 */
#include <string.h>

#include "net/peers/peers_private.h"

/* Not queued: the next presence gets another reply. Half a frame cannot be taken back, so it ends the connection. */
void
pgraft_peers_reply(int32_t node_id, const PgraftPeerMessage *message)
{
	PgraftIncoming *conn = &pgraft_peers.from[node_id];
	uint8_t frame[PGRAFT_PEER_FRAME_SIZE];
	const uv_buf_t buf =
		uv_buf_init((char *) frame, (unsigned) pgraft_peer_message_encode(message, frame, sizeof frame));
	int written;

	if (conn->stream == NULL || buf.len == 0 || !pgraft_peer_reads(conn->last_type, message->type))
		return;
	written = uv_try_write(conn->stream, &buf, 1);
	if (written > 0 && (size_t) written < buf.len)
		pgraft_peers_close_incoming(conn);
}

static bool
deliver_reply(PgraftOutgoing *conn, const uint8_t *payload, size_t size)
{
	PgraftPeerMessage message;
	const char *why;

	if (!pgraft_peer_message_decode(payload, size, &message, &why) ||
		(message.type != PGRAFT_PEER_RECALL && message.type != PGRAFT_PEER_LINEAGE))
		return false;
	conn->last_type = message.type;
	pgraft_peers.config.message(conn->node_id, &message);
	return true;
}

bool
pgraft_peers_take_replies(PgraftOutgoing *conn)
{
	const uv_stream_t *stream = conn->stream;

	while (conn->stream == stream)
	{
		size_t size;
		const PgraftFrame frame = pgraft_peer_frame(conn->received, conn->n_received, &size);

		if (frame != PGRAFT_FRAME_COMPLETE)
			return frame == PGRAFT_FRAME_PARTIAL;
		if (!deliver_reply(conn, conn->received + PGRAFT_PEER_HEADER_SIZE, size))
			return false;
		conn->n_received -= PGRAFT_PEER_HEADER_SIZE + size;
		memmove(conn->received, conn->received + PGRAFT_PEER_HEADER_SIZE + size, conn->n_received);
	}
	return true;
}
