/*
 * transport_private.h
 *	  The state of the transport, for its own files only.
 *
 * Calls go one way: listener.c -> accept.c, dial.c, raft_streams.c -> connection.c, tunnel.c, plain.c -> transport.c,
 * addresses.c, tls.c. The three in the middle call each other, because each may end a connection.
 */
#ifndef PGRAFT_TRANSPORT_PRIVATE_H
#define PGRAFT_TRANSPORT_PRIVATE_H

#include <netinet/in.h>
#include <sys/types.h>

#include "core/refusals.h"
#include "net/transport/raft_reader.h"
#include "net/transport/transport.h"

#define PGRAFT_GREETING_TIMEOUT_MS 2000

/* Short, because the kernel resends a lost SYN only after 1, 3 and 7 s, long after the peer may be back. */
#define PGRAFT_MIN_CONNECT_TIMEOUT_MS 300

/* A lookup of a name that no longer exists can take many seconds. */
#define PGRAFT_RESOLVE_TIMEOUT_MS 500

/* The limit of unauthenticated connections. Further ones are closed. */
#define PGRAFT_MAX_PENDING_GREETINGS 64

/* The limit per host, so that one host cannot lock out the others. A member needs two or three. */
#define PGRAFT_MAX_PENDING_PER_HOST 16

typedef struct PgraftTunnel PgraftTunnel;

/* One connection whose greeting is under way, in either direction. */
typedef struct PgraftConnection
{
	PgraftTransport *t;
	struct PgraftConnection *next;
	uv_stream_t *stream;  /* TCP, or a tunnel's after the TLS handshake; NULL once released or closed */
	PgraftTunnel *tunnel; /* during that handshake */
	bool plain;			  /* its greeting has begun without TLS */
	PgraftGreeting greeting;
	uint8_t *reading; /* where the next bytes go, and how many are missing */
	size_t missing;
	uv_write_t write;
	int64_t deadline_ms;
	char remote[PGRAFT_REFUSAL_HOST_SIZE]; /* its host, for the log */
	bool aborted;						   /* fails as soon as nothing is pending */
	bool incoming;						   /* accepted, not dialled */
	/* dialling only */
	PgraftDialled done; /* NULL once called */
	void *done_arg;
	const char *failure; /* why dialling failed; a static string */
	char address[PGRAFT_ADDRESS_SIZE];
	bool resolved; /* dials through DNS instead of the cached address */
	bool resolving;
	uv_connect_t connect;
	uv_getaddrinfo_t resolver;
} PgraftConnection;

/* A stream of libraft's messages from a peer (raft_streams.c); its handle is closed with it. */
typedef struct PgraftRaftStream
{
	PgraftTransport *t;
	uv_stream_t *stream;
	PgraftRaftReader reader;
} PgraftRaftStream;

typedef struct PgraftCachedAddress
{
	char address[PGRAFT_ADDRESS_SIZE]; /* "" : unused */
	struct sockaddr_in sockaddr;
	bool doubtful; /* the last dial got no reply, or reached another server */
} PgraftCachedAddress;

typedef struct PgraftPlainSocket
{
	int fd;
	ino_t inode; /* 0: unused */
} PgraftPlainSocket;

struct PgraftTransport
{
	struct raft_uv_transport raft;
	PgraftTransportConfig config;
	uv_loop_t *loop;
	uv_tcp_t listener;
	bool listening;
	uv_timer_t sweeper; /* aborts connections past their deadline */
	bool raft_started;	/* until then, incoming libraft streams are closed */
	raft_uv_transport_close_cb close_cb;
	bool closing;
	int open_handles; /* listener and sweeper, while closing */
	PgraftConnection *connections;
	int n_incoming;
	PgraftRefusals refusals;
	PgraftRaftStream *raft_streams[PGRAFT_MAX_NODES + 1]; /* by node id */
	int n_raft_streams;									  /* includes closing streams */
	PgraftCachedAddress known[PGRAFT_MAX_NODES * 2];
	PgraftTunnel *tunnels;								 /* includes closing ones */
	PgraftPlainSocket plain[2][2][PGRAFT_MAX_NODES + 1]; /* by direction, kind and node id */
};

/* transport.c */
extern void pgraft_transport_maybe_closed(PgraftTransport *t);
extern void pgraft_transport_refuse(PgraftTransport *t, const char *remote, const char *why);

/* Common to both directions (connection.c). */
extern PgraftConnection *pgraft_connection_new(PgraftTransport *t);
extern int pgraft_connection_open(PgraftConnection *c);
extern void pgraft_connection_tune(const PgraftTransport *t, uv_tcp_t *tcp);
extern void pgraft_connection_read(PgraftConnection *c, uint8_t *into, size_t size, uv_read_cb cb);
extern bool pgraft_connection_advance(PgraftConnection *c, ssize_t nread);
extern void pgraft_connection_abort(PgraftConnection *c);
extern uv_stream_t *pgraft_connection_release(PgraftConnection *c);
extern void pgraft_connection_maybe_free(PgraftConnection *c);

/*
 * tunnel.c. Begins TLS on a connection that is not reading; a listener passes the bytes that it has read. Either
 * `secured` is called with c->stream replaced, or the connection is aborted.
 */
typedef void (*PgraftSecured)(PgraftConnection *c);
extern void pgraft_tunnel_begin(PgraftConnection *c, const uint8_t *received, size_t n_received, PgraftSecured secured);
extern void pgraft_tunnel_close(PgraftTunnel *tunnel);
extern void pgraft_tunnels_close(PgraftTransport *t);

/* plain.c; call before the connection is released */
extern void pgraft_plain_remember(const PgraftConnection *c);

/* addresses.c */
extern const PgraftCachedAddress *pgraft_cached_address(PgraftTransport *t, const char *address);
extern void pgraft_cache_address(PgraftTransport *t, const char *address, const struct sockaddr_in *sockaddr);
extern void pgraft_doubt_address(PgraftTransport *t, const char *address);
extern void pgraft_cache_peer_address(PgraftConnection *c);

/* Returns true if it cached the caller's source address. */
extern bool pgraft_learn_caller_address(PgraftConnection *c);

/* dial.c, accept.c */
extern int pgraft_dial_for_raft(struct raft_uv_transport *rt, struct raft_uv_connect *req, raft_id id,
								const char *address, raft_uv_connect_cb cb);
extern void pgraft_accept(uv_stream_t *listener, int status);
extern void pgraft_accept_timed_out(PgraftConnection *c);

/* raft_streams.c, which takes ownership of the stream */
extern void pgraft_raft_streams_accept(PgraftTransport *t, const PgraftIdentity *peer, uv_stream_t *stream);
extern void pgraft_raft_streams_close(PgraftTransport *t);

#endif
