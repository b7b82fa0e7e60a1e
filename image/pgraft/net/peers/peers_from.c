/*
 * peers_from.c
 *	  See peers.h. Reads and decodes the messages on incoming peer connections.
 */
#include <stdio.h>
#include <string.h>

#include "net/clock.h"
#include "net/peers/peers.h"

#define ERROR_LOG_INTERVAL_MS 10000

static void
end_link_from(PgraftLinkFrom *link)
{
	pgraft_stream_close(&link->stream);
	pgraft_peers.config.link_ended(link->node_id);
}

static void
end_for_error(PgraftLinkFrom *link, const char *why)
{
	int64_t now = pgraft_now_ms();
	char message[160];

	(*pgraft_peers.config.errors)++;
	if (pgraft_peers.last_error_log_ms == 0 || now - pgraft_peers.last_error_log_ms >= ERROR_LOG_INTERVAL_MS)
	{
		snprintf(message, sizeof message, "link from node %d closed: %s", link->node_id, why);
		pgraft_peers.config.log(message);
		pgraft_peers.last_error_log_ms = now;
	}
	end_link_from(link);
}

/* Delivers the first message and returns its size, or 0 if it is incomplete. May close the connection. */
static size_t
take_message(PgraftLinkFrom *link, const uint8_t *bytes, size_t size)
{
	PgraftPeersConfig *config = &pgraft_peers.config;
	PgraftPeerMessage message;
	size_t message_size;
	const char *why;

	switch (pgraft_peer_frame(bytes, size, &message_size))
	{
		case PGRAFT_FRAME_PARTIAL:
			return 0;
		case PGRAFT_FRAME_COMPLETE:
			if (pgraft_peer_message_decode(bytes + PGRAFT_PEER_HEADER_SIZE, message_size, &message, &why))
				config->message(link->node_id, &message);
			else
				end_for_error(link, why);
			return PGRAFT_PEER_HEADER_SIZE + message_size;
		case PGRAFT_FRAME_INVALID:
			end_for_error(link, "no message has that length");
	}
	return 0;
}

static void
take_messages(PgraftLinkFrom *link)
{
	uv_stream_t *stream = link->stream;
	size_t taken = 0;
	size_t n;

	do
	{
		n = take_message(link, link->received + taken, link->n_received - taken);
		taken += n;
	} while (n > 0 && link->stream == stream);
	if (link->stream != stream)
		return;
	link->n_received -= taken;
	memmove(link->received, link->received + taken, link->n_received);
}

/* A partial frame is always shorter than the buffer, so there is room. */
static void
incoming_give_room(uv_handle_t *handle, size_t suggested_size, uv_buf_t *buf)
{
	PgraftLinkFrom *link = handle->data;

	*buf =
		uv_buf_init((char *) link->received + link->n_received, (unsigned) (sizeof link->received - link->n_received));
}

static void
heard_on_link_from(uv_stream_t *stream, ssize_t nread, const uv_buf_t *buf)
{
	PgraftLinkFrom *link = stream->data;

	if (nread < 0)
	{
		end_link_from(link);
		return;
	}
	link->n_received += (size_t) nread;
	take_messages(link);
}

/* A peer redials only after losing its connection, which this side may not have noticed yet. */
void
pgraft_peers_accept(int32_t node_id, uv_stream_t *stream)
{
	PgraftLinkFrom *link;

	if (!pgraft_peer_possible(node_id))
	{
		pgraft_stream_close(&stream);
		return;
	}
	link = &pgraft_peers.from[node_id];
	if (link->stream != NULL)
		end_link_from(link);
	link->n_received = 0;
	link->stream = stream;
	stream->data = link;
	if (uv_read_start(stream, incoming_give_room, heard_on_link_from) != 0)
		end_link_from(link);
}
