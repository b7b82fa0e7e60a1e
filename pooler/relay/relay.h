/*
 * relay.h
 *	  Leads PgBouncer's connections to the servers.  A connection waits until there is a server for it: PgBouncer turns its clients away for as
 *	  long as its own connections fail, and so none ever does.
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

/* Their port, the same for all. */
extern void servers_begin(int port);

/* The server of that name, a new one too; it stays for ever. */
extern Server *server_named(const char *name);

/* From now on new connections go to no server; to this one, too. */
extern void servers_lead_nowhere(void);
extern void server_leads(Server *server);

/* The next one for a new connection, in turns; NULL while there is none whose address is known. */
extern Server *next_server(void);
extern const struct sockaddr *server_address(const Server *server);

/* It could not be reached: started again, a container may have another address. */
extern void server_moved(Server *server);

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

/* Is this CancelRequest meant for the session to which a server sent this reply? */
extern bool startup_cancels(const Startup *request, const Startup *reply);

/* --- liveness.c: servers that are cut off from the network --- */

/* Makes an idle connection fail when the server stops acknowledging. */
extern void enable_keepalive(uv_tcp_t *tcp);

/* The same check for a connection with unacknowledged data, which keepalive does not cover. */
extern bool is_unreachable(const uv_tcp_t *tcp);

/* --- connections.c: each between PgBouncer and a server --- */

extern void connections_begin(void);
extern void connection_comes(uv_stream_t *listener, int status);

/* There may be a server for those that wait. */
extern void serve_waiting(void);

/* Those to this server end. */
extern void cut_connections(const Server *server);

/* --- main.c --- */

/* Says why, and ends the program. */
extern void fail(const char *what, const char *why) __attribute__((noreturn));

#endif
