/*
 * relay.h
 *	  Routes PgBouncer's connections to the servers.  A new connection waits until there is a server for it, because
 *	  PgBouncer rejects clients after one of its own logins has failed.
 *
 * One thread, libuv's default loop.
 */
#ifndef PGRAFT_RELAY_H
#define PGRAFT_RELAY_H

#include <stdbool.h>
#include <sys/socket.h>

#include <uv.h>

typedef struct Server Server;

/* --- servers.c: which servers there are, and where --- */

/* All servers listen on this port. */
extern void servers_begin(int port);

/* Finds or adds a server.  Servers are never freed. */
extern Server *server_named(const char *name);

/* The targets are the servers that get new connections. */
extern void clear_targets(void);
extern void add_target(Server *server);
extern bool is_target(const Server *server);

/* The next target, round robin; NULL while none has a known address. */
extern Server *next_server(void);
extern const struct sockaddr *server_address(const Server *server);

/* Resolves the name again before the next connection: a restarted container may have another address. */
extern void forget_address(Server *server);

/* --- startup.c: the first messages of a connection --- */

/* The first bytes that one side has sent. */
typedef struct Startup
{
	size_t size;
	char bytes[4096];
} Startup;

/* Keeps as much as fits.  Returns whether everything did. */
extern bool startup_append(Startup *startup, const char *bytes, size_t size);

/* For PgBouncer's side: has its first message arrived, and is that a CancelRequest? */
extern bool startup_is_complete(const Startup *request);
extern bool startup_is_cancel(const Startup *request);

/* Is this the login of pgraft-lookup, which survives the loss of its server? */
extern bool startup_is_lookup(const Startup *request);

/* Is this CancelRequest meant for the session to which a server sent this reply? */
extern bool startup_cancels(const Startup *request, const Startup *reply);

/* Has the server refused the login only because it is starting or stopping? */
extern bool startup_is_unavailable(const char *reply, size_t size);

/* --- liveness.c: servers that are cut off from the network --- */

/* Makes an idle connection fail when the server stops acknowledging. */
extern void enable_keepalive(uv_tcp_t *tcp);

/* The same check for a connection with unacknowledged data, which keepalive does not cover. */
extern bool is_unreachable(const uv_tcp_t *tcp);

/* --- connections.c: each between PgBouncer and a server --- */

extern void connections_begin(void);
extern void accept_connection(uv_stream_t *listener, int status);

/* Connects the waiting connections, if there is a target. */
extern void serve_waiting(void);

/* Closes the sessions on this server. */
extern void cut_connections(const Server *server);

/* Prints "drained <number>" once all sessions of clients are on targets.  Replaces an earlier request. */
extern void report_when_drained(unsigned long number);

/* --- main.c --- */

/* Prints the reason and exits. */
extern void fail(const char *what, const char *why) __attribute__((noreturn));

#endif
