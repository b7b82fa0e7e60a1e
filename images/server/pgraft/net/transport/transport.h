/*
 * transport.h
 *	  Authenticated connections between servers. No data is passed on before the greeting (core/greeting.h) succeeds.
 *
 * Owns: the Raft port, connections during their greeting, TLS, incoming libraft streams, and the peer address cache.
 * Called by: net/peers, libraft (as its transport), and consensus/ at startup.
 *
 * Dialled streams and incoming net/peers streams pass to their receiver, which closes them and frees them with
 * raft_free. Incoming libraft messages are read here, because libraft does not validate them (raft_message.h).
 *
 * A stream with TLS is not a TCP handle (tunnel.c), so ask pgraft_stream_remote() for its address.
 *
 * Unlike libraft's own transport, this one dials the cached address before it tries DNS, sets TCP_USER_TIMEOUT and
 * keepalive on every stream, and limits the number and duration of unfinished greetings.
 */
#ifndef PGRAFT_TRANSPORT_H
#define PGRAFT_TRANSPORT_H

#include "net/libraft.h"
#include <netinet/in.h>
#include <raft/uv.h>

#include "core/greeting.h"
#include "core/links.h"
#include "core/types.h"

typedef struct PgraftTransport PgraftTransport;

typedef struct PgraftTransportConfig
{
	PgraftIdentity self;
	char listen_host[64]; /* dotted quad */
	uint16_t listen_port;
	PgraftKeys keys;
	PgraftLinks links;
	unsigned silence_ms; /* drop a peer that acknowledges nothing for this long */
	const PgraftCrypto *crypto;
	void (*log)(const char *message);
	void (*peer_authenticated)(const PgraftIdentity *peer);
	/* Takes ownership of an incoming PGRAFT_STREAM_PEER stream. */
	void (*peer_stream)(int32_t node_id, uv_stream_t *stream);
	/* Receives a validated libraft message and takes ownership of its buffers. */
	void (*raft_message)(struct raft_message *message);
	uint64_t *refusals; /* counts greetings that failed, and streams that ended with garbage */
	uint64_t *silent;	/* counts connections that closed without sending a byte */
} PgraftTransportConfig;

/*
 * Called exactly once, possibly before pgraft_transport_dial() returns. With status 0 the peer is authenticated and the
 * callback owns the stream. With RAFT_NOCONNECTION, `why` is a static string for the operator. RAFT_CANCELED means that
 * the transport is closing.
 */
typedef void (*PgraftDialled)(void *arg, uv_stream_t *stream, int status, const char *why);

/* NULL when out of memory.  The config is copied. */
extern PgraftTransport *pgraft_transport_new(uv_loop_t *loop, const PgraftTransportConfig *config);
extern struct raft_uv_transport *pgraft_transport_raft(PgraftTransport *t);

/*
 * Call before libraft starts; incoming libraft streams are closed until it has. On failure, returns false with the
 * reason in pgraft_transport_raft()->errmsg.
 */
extern bool pgraft_transport_listen(PgraftTransport *t);

/* Sets the keys for future greetings. Established streams are not affected. */
extern void pgraft_transport_use_keys(PgraftTransport *t, const PgraftKeys *keys);

/* Sets the links for future connections, and ends those in plain text that they do not allow. */
extern void pgraft_transport_use_links(PgraftTransport *t, PgraftLinks links);

/* Gives the kernel what was written to streams with TLS, as far as it has room. Call before the process exits. */
extern void pgraft_transport_flush(PgraftTransport *t);

/* The last known IP address of the peer with this Raft address. False if there is none. Never asks DNS. */
extern bool pgraft_transport_find(PgraftTransport *t, const char *address, struct sockaddr_in *found);

/* The address at the other end of a stream that the transport passed on. False if it is not known. */
extern bool pgraft_stream_remote(const uv_stream_t *stream, struct sockaddr_in *remote);

/* Closes and frees a stream that the transport passed on, and sets *stream to NULL. */
extern void pgraft_stream_close(uv_stream_t **stream);

/* false when out of memory; done is not called then. */
extern bool pgraft_transport_dial(PgraftTransport *t, PgraftStreamKind kind, int32_t node_id, const char *address,
								  PgraftDialled done, void *arg);

#endif
