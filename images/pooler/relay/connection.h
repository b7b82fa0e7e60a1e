/*
 * connection.h
 *	  What connections.c and copying.c share.
 */
#ifndef PGRAFT_CONNECTION_H
#define PGRAFT_CONNECTION_H

#include <sys/queue.h>

#include "relay.h"

typedef enum State
{
	STARTING,	/* the client's first packet is incomplete, and no server is troubled with it */
	WAITING,	/* for a server */
	CONNECTING, /* to a server, which includes the TLS handshake */
	OPEN,		/* bytes are copied */
	LEAVING,	/* disconnects from a server, to wait for another */
	LINGERING,	/* the server has ended, and the client gets time to read its last words */
	CLOSING,
	N_STATES
} State;

typedef struct Connection Connection;

typedef struct End
{
	union
	{
		uv_handle_t handle;
		uv_stream_t stream;
		uv_pipe_t pipe;
		uv_tcp_t tcp;
	} u;
	Connection *connection;
	struct End *other;
	uv_shutdown_t shutdown;
} End;

struct Connection
{
	TAILQ_ENTRY(Connection) link; /* in the queue of its state */
	State state;
	uint64_t since; /* when it entered that state */
	Server *server;
	End client;
	End postgres;
	int handles;	   /* initialized and not yet closed */
	bool client_ended; /* end of file was read */
	bool settled;	   /* it can no longer move to another server */
	bool outdated;	   /* a drain waits for it even on a target */
	bool kept;		   /* see set_kept() */
	bool dismissed;	   /* it is kept, and PgBouncer has the order to disconnect its client */
	bool asks_for_tls; /* a peer has yet to answer the SSLRequest */
	uv_connect_t connect;
	Tls *tls; /* with the server; owned, and freed when that end has closed; NULL: plain text */

	Startup request; /* what the client has sent and no server has answered; PgBouncer's is kept */
	Startup reply;	 /* what the server first sent to PgBouncer */
};

/* --- connections.c --- */

/* Finds a server for a connection whose first packet is complete. */
extern void route_connection(Connection *connection);

/* The server is ready for the request. */
extern void open_connection(Connection *connection);

/* Moves the connection to another server, or else closes it. */
extern void server_failed(Connection *connection);

/* Moves the connection to another server if its client cannot notice that.  Returns whether it did. */
extern bool retry_connection(Connection *connection);

/* Closes the server's end, and the client's once it has read everything. */
extern void finish_connection(Connection *connection);

/* Closes both ends at once. */
extern void close_connection(Connection *connection);

/* --- copying.c --- */

extern void start_reading(End *end);

/* Begins TLS with the server that has just been connected, and opens the connection when that is done. */
extern void start_handshake(Connection *connection);

/* Sends the request to the server that has just been connected, and copies from then on. */
extern void start_copying(Connection *connection);

#endif
