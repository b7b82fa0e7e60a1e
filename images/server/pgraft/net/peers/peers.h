/*
 * peers.h
 *	  Peer connections, which carry pgraft's own messages (core/peer_message.h) alongside libraft's streams.
 *
 * Owns: one connection per peer and direction, from the end of the greeting to uv_close.
 * Called by: this folder and net/membership, to send. consensus/network.c sets the callbacks.
 *
 * This server dials every other member and the servers that presence.h names. It sends on outgoing connections and
 * receives on incoming ones, except for replies. A lost connection is redialled as long as it is wanted. Both ends read, so that a peer's
 * death shows immediately as EOF.
 *
 * Nothing is queued while a connection is down, and a peer that stops reading is disconnected. That is safe because
 * messages are repeated and only the latest matters.
 */
#ifndef PGRAFT_PEERS_H
#define PGRAFT_PEERS_H

#include <netinet/in.h>
#include <uv.h>

#include "core/peer_message.h"
#include "net/transport/transport.h"

typedef struct PgraftPeersConfig
{
	uv_loop_t *loop;
	PgraftTransport *transport;
	void (*message)(int32_t from, const PgraftPeerMessage *message);
	void (*connected)(int32_t to); /* messages can now be sent to it */
	void (*disconnected)(int32_t node_id);
	void (*log)(const char *message);
	uint64_t *errors; /* counts malformed messages */
} PgraftPeersConfig;

/* The connection on which this server sends to a peer. */
typedef struct PgraftOutgoing
{
	int32_t node_id;
	char address[PGRAFT_ADDRESS_SIZE]; /* "": no connection wanted */
	char dialled[PGRAFT_ADDRESS_SIZE];
	bool dialling;
	uv_stream_t *stream;		/* NULL: not connected */
	struct sockaddr_in reached; /* its address when last connected; sin_family 0: never */
	const char *failure;		/* why the last dial failed, or "" */
	uv_timer_t redial;
	uint8_t received[PGRAFT_PEER_FRAME_SIZE]; /* replies */
	size_t n_received;
	uint64_t last_type; /* of the last reply: the peer reads the types up to that one */
} PgraftOutgoing;

/* The connection on which this server receives from a peer. */
typedef struct PgraftIncoming
{
	int32_t node_id;
	uv_stream_t *stream; /* NULL: not connected */
	uint8_t received[PGRAFT_PEER_FRAME_SIZE];
	size_t n_received;
	uint64_t last_type; /* as the peer announced since either connection last closed; 0: it has not */
} PgraftIncoming;

typedef struct PgraftPeers
{
	PgraftPeersConfig config;
	int64_t last_error_log_ms;
	PgraftOutgoing to[PGRAFT_MAX_NODES + 1];   /* by node id */
	PgraftIncoming from[PGRAFT_MAX_NODES + 1]; /* by node id; a new connection replaces the old one */
} PgraftPeers;

static inline bool
pgraft_peer_id_valid(int32_t node_id)
{
	return node_id >= 1 && node_id <= PGRAFT_MAX_NODES;
}

/* The peer connections of this process. */
extern PgraftPeers pgraft_peers;

/* Identifies the two connections with a peer, so that callers can detect a reconnect. NULL: not connected. */
typedef struct PgraftPeerStreams
{
	const void *to;
	const void *from;
} PgraftPeerStreams;

extern PgraftPeerStreams pgraft_peers_streams(int32_t node_id);

/* The address of a connected peer, and why the last dial failed. Each is "" if there is none. */
extern const char *pgraft_peers_address(int32_t node_id);
extern const char *pgraft_peers_failure(int32_t node_id);

extern void pgraft_peers_init(const PgraftPeersConfig *config);

/* Keeps a connection to the peer at this address. An empty address disconnects it. */
extern void pgraft_peers_connect(int32_t node_id, const char *address);

/* Sends a message, or drops it if the peer is not connected or has not announced that it reads this type. */
extern void pgraft_peers_send(int32_t node_id, const PgraftPeerMessage *message);

/*
 * Replies on the connection on which the peer's message has just arrived. That reaches the very sender, also if another
 * server has taken over its node id, or if it cannot be dialled. Dropped like any message.
 */
extern void pgraft_peers_reply(int32_t node_id, const PgraftPeerMessage *message);

/* Takes ownership of an incoming stream. Closes it if the node id is out of range. */
extern void pgraft_peers_accept(int32_t node_id, uv_stream_t *stream);

#endif
