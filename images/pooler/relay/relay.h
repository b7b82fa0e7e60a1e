/*
 * relay.h
 *	  Passes connections through to the servers.  A new connection waits until a server answers it.
 *
 * One process serves PgBouncer, which rejects clients after one of its own logins has failed.  Another is the session
 * address: it faces unauthenticated clients, and has one target at most.
 *
 * One thread, libuv's default loop.
 */
#ifndef PGRAFT_RELAY_H
#define PGRAFT_RELAY_H

#include <stdbool.h>
#include <sys/socket.h>

#include <uv.h>

/* The most bytes that are read from a socket at once. */
#define READ_SIZE (64 * 1024)

typedef struct Server Server;

/* --- servers.c: which servers there are, and where --- */

/* All servers listen on this port. */
extern void servers_begin(int port);

/* NULL for a server that was never named. */
extern Server *find_server(const char *name);

/* Finds or adds a server.  Servers are never freed. */
extern Server *server_named(const char *name);

/* The targets are the servers that get new connections. */
extern void clear_targets(void);
extern void add_target(Server *server);
extern bool is_target(const Server *server);

/* The next target, round robin; NULL while none has a known address. */
extern Server *next_server(void);
extern const char *server_name(const Server *server);
extern const struct sockaddr *server_address(const Server *server);

/* Resolves the name again before the next connection: a restarted container may have another address. */
extern void forget_address(Server *server);

/* No connection goes there for a second, or until it is made a target again. */
extern void avoid_server(Server *server);

/* For the session address: the last target whose address was found.  NULL if its sessions have been cut since. */
extern Server *known_primary(void);
extern void forget_primary(const Server *server);

/*
 * The peers are the PgBouncers of the other machines.  They get only cancel requests, and are never targets.
 * set_peer() adds or replaces one, and ignores an id that no machine can have and an address that is not IPv4.
 */
extern void set_peer(int id, const char *address, int port);
extern bool is_peer(const Server *server);

/* NULL for an id that was never set. */
extern Server *find_peer(int id);

/* --- startup.c: the first messages of a connection --- */

/* The first bytes that one side has sent. */
typedef struct Startup
{
	size_t size;
	char *bytes; /* owned; NULL while there are none */
} Startup;

/* Keeps as much as fits.  Returns whether everything did. */
extern bool startup_append(Startup *startup, const char *bytes, size_t size);
extern void startup_clear(Startup *startup);

/* Has the client's first packet arrived?  Also true if it is no startup packet, as in TLS: the server judges that. */
extern bool startup_is_complete(const Startup *request);

/* Is it one startup packet, or the beginning of one?  Anything else may be the reason why a server hangs up. */
extern bool startup_is_repeatable(const Startup *request);

extern bool startup_is_cancel(const Startup *request);

/* Is this the server's "no" to an SSLRequest or a GSSENCRequest? */
extern bool startup_declines_encryption(const Startup *request, const char *reply, size_t size);

/* Is this the login of pgraft-lookup, which survives the loss of its server? */
extern bool startup_is_lookup(const Startup *request);

/* Is this the login of a replication connection, physical or logical? */
extern bool startup_is_replication(const Startup *request);

/* The id of the server's process; 0 until the login is complete. */
extern size_t startup_process(const Startup *reply);

/* The eight bytes of BackendKeyData, the first as the highest; 0 until the login is complete. */
extern uint64_t startup_key(const Startup *reply);

/* Is this CancelRequest meant for the session to which a server sent this reply? */
extern bool startup_cancels(const Startup *request, const Startup *reply);

/* The peer_id of the PgBouncer that has issued the key in this CancelRequest; 0 if it has no such key. */
extern int startup_peer(const Startup *request);

/* An SSLRequest. */
extern uv_buf_t startup_request_for_tls(void);

/* Has the server refused the login only because it is starting or stopping? */
extern bool startup_is_unavailable(const char *reply, size_t size);

/* Takes SCRAM-SHA-256-PLUS out of a server's first reply, in place.  Returns the size that is left. */
extern size_t startup_drop_channel_binding(char *reply, size_t size);

/* --- tls.c: encryption between the pool and the servers --- */

typedef struct ssl_st Tls;

typedef enum Handshake
{
	HANDSHAKE_GOES_ON,
	HANDSHAKE_DONE,
	HANDSHAKE_FAILED
} Handshake;

/* New connections accept only servers that a certificate in this PEM file vouches for.  NULL: they are plain. */
extern void tls_trust(const char *authority);
extern bool tls_is_on(void);

/* The name that every server's certificate must have from now on.  NULL: each has its own. */
extern void tls_expect_name(const char *name);

/* Returns NULL on a failure. */
extern Tls *tls_begin(const char *server);
extern void tls_end(Tls *tls);

/*
 * Each takes at most READ_SIZE bytes, and fills its last argument from a buffer of tls.c, valid until the next call of
 * that kind.  After a failure the connection has to be closed; what tls_decrypt() returns with it is still valid.
 */
extern Handshake tls_shake_hands(Tls *tls, const char *server, const uv_buf_t *received, uv_buf_t *to_send);
extern bool tls_encrypt(Tls *tls, const uv_buf_t *plain, uv_buf_t *to_send);
extern bool tls_decrypt(Tls *tls, const uv_buf_t *received, uv_buf_t *plain);

/* --- lookup.c: PgBouncer's password lookups --- */

/* Returns whether this connection is one.  The caller then closes its own handle. */
extern bool pass_to_lookup(const uv_handle_t *client, const Startup *request);

/* --- bouncer.c: orders to PgBouncer --- */

/* Exits if the path is NULL or cannot be opened. */
extern void open_bouncer_pipe(const char *path);

/* Writes "<word> <key>", and never blocks.  docs/internals/interfaces.md has the words. */
extern void order_bouncer(const char *word, uint64_t key);

/* --- liveness.c: peers that are cut off from the network --- */

/* Makes an idle connection fail three seconds after the peer has stopped acknowledging. */
extern void enable_quick_keepalive(uv_tcp_t *tcp);

/* The same check for a connection with unacknowledged data, which keepalive does not cover. */
extern bool is_unreachable(const uv_tcp_t *tcp);

/* Two minutes: a session has state to lose, and a change of the primary cuts it anyway. */
extern void enable_patient_keepalive(uv_tcp_t *tcp);

/* The two checks for a client of the session address: 40 s, as the servers have it, because it may hold locks. */
extern void enable_client_keepalive(uv_tcp_t *tcp);
extern bool is_dead_client(const uv_tcp_t *tcp);

/* --- admission.c: the addresses of the session address's clients --- */

/* Adds a CIDR range to the next list.  Text that is none allows nobody. */
extern void allow_range(char *text);

/* That list replaces the one in force. */
extern void restrict_to_allowed(void);
extern bool is_admitted(const uv_tcp_t *client);

/* The answer to a client that is not: "N" if it asks for encryption, or else an error.  Valid until the next call. */
extern uv_buf_t refusal_of(const uv_tcp_t *client, const Startup *request);

/* --- listener.c: admitting clients --- */

extern void listen_on_socket(const char *path);
extern void listen_on_port(const char *host, int port);

/* Does a client wait because there is no place for it? */
extern bool is_crowded(void);

/* Accepts that client, if that is possible now. */
extern void accept_deferred(void);

/* Must be called when an accepted connection has been freed. */
extern void release_place(void);

/* --- connections.c: each between a client and a server --- */

extern void connections_begin(void);

/* Returns false, and leaves the client where it is, if there is no memory. */
extern bool accept_connection(uv_stream_t *listener);

/* Connects the waiting connections, if there is a target. */
extern void serve_waiting(void);

/* The same for the one that has waited longest.  Returns whether it did. */
extern bool serve_first_waiting(void);

/* Closes the sessions on this server. */
extern void cut_connections(const Server *server);

/* Closes the connections of the clients that are no longer admitted. */
extern void cut_refused_clients(void);

/* The connections that are open now no longer count as being on a target.  Kept ones end when their client lets go. */
extern void outdate_connections(void);

/*
 * A kept connection stays with one client of PgBouncer between transactions, and so never expires.  An unknown key is
 * ignored, because that connection has ended meanwhile.
 */
extern void set_kept(uint64_t key, bool kept);

/* Whether the clients of kept connections must leave the servers that are no targets.  Call it when the targets change. */
extern void set_dismissal(bool on);

/* Closes the password lookups that have no TLS.  No drain waits for them, and they connect again by themselves. */
extern void close_plain_lookups(void);

/* Moves what can be repeated, logins without a reply and password lookups, off the servers that are no targets. */
extern void leave_other_servers(void);

/* Writes the process ids of the pooled sessions on this server to a named pipe, as one line. */
extern void report_backends(const Server *server, const char *pipe);

/* Prints "drained <number>" once all pooled sessions are on targets, or kept and may stay.  Replaces an earlier request. */
extern void report_when_drained(unsigned long number);

/* --- main.c --- */

/* The clients are PgBouncer's connections, not those of the session address. */
extern bool serves_pool;

/* Exits unless this status of libuv is 0. */
extern void expect_done(int status, const char *what);

/* Prints the reason and exits. */
extern void fail(const char *what, const char *why) __attribute__((noreturn));

#endif
