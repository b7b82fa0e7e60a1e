/*
 * accept.c
 *	  Incoming connections: read HELLO, write CHALLENGE, read PROOF, and only then pass the stream to its owner.
 *
 * The first byte tells whether a TLS handshake comes before that.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "net/transport/tls.h"
#include "net/transport/transport_private.h"

static void
refuse_because(PgraftConnection *c, const char *why)
{
	if (c->aborted)
		return;
	pgraft_transport_refuse(c->t, c->remote, why);
	pgraft_connection_abort(c);
}

static void
accept_refuse(PgraftConnection *c, PgraftGreetingError error)
{
	refuse_because(c, pgraft_greeting_error_text(error));
}

/* Port probes (scanners, load balancers, a member that suspects the leader) are counted but not logged. */
static void
caller_gone(PgraftConnection *c)
{
	if (c->aborted)
		return;
	if (c->reading == c->greeting.hello && c->stream->type != UV_NAMED_PIPE)
	{
		(*c->t->config.silent)++;
		pgraft_connection_abort(c);
	}
	else if (c->reading < c->greeting.hello + sizeof c->greeting.hello)
		refuse_because(c, "it ended the connection within its greeting");
	else
		refuse_because(c, "it ended the connection at our challenge, as a server with another key does");
}

void
pgraft_accept_timed_out(PgraftConnection *c)
{
	refuse_because(c, "it did not greet in time");
}

/* The peer has just connected, so its name need not be resolved. The redial uses its source address. */
static void
end_resolving(PgraftTransport *t, const char *address)
{
	for (PgraftConnection *c = t->connections; c != NULL; c = c->next)
		if (c->resolving && strcmp(c->address, address) == 0)
			pgraft_connection_abort(c);
}

static void
pass_on(PgraftTransport *t, const PgraftGreeting *greeting, uv_stream_t *stream)
{
	if (greeting->kind == PGRAFT_STREAM_PEER)
		t->config.peer_stream(greeting->peer.node_id, stream);
	else
		pgraft_raft_streams_accept(t, &greeting->peer, stream);
}

static void
proof_read(uv_stream_t *stream, ssize_t nread, const uv_buf_t *buf)
{
	PgraftConnection *c = stream->data;
	PgraftTransport *t = c->t;
	PgraftGreetingError error;

	if (nread < 0)
		caller_gone(c);
	if (!pgraft_connection_advance(c, nread))
		return;
	error = pgraft_greeting_verify(&c->greeting);
	if (error != PGRAFT_GREETING_OK)
	{
		accept_refuse(c, error);
		return;
	}
	if (pgraft_learn_caller_address(c))
		end_resolving(t, c->greeting.peer.address);
	t->config.peer_authenticated(&c->greeting.peer);
	pass_on(t, &c->greeting, pgraft_connection_release(c));
	free(c);
}

static void
challenge_written(uv_write_t *write, int status)
{
	PgraftConnection *c = write->data;

	if (c->aborted)
		return;
	if (status != 0)
		pgraft_connection_abort(c);
	else
		pgraft_connection_read(c, c->greeting.proof, sizeof c->greeting.proof, proof_read);
}

static void
hello_read(uv_stream_t *stream, ssize_t nread, const uv_buf_t *unused)
{
	PgraftConnection *c = stream->data;
	PgraftGreetingError error;
	uv_buf_t buf = uv_buf_init((char *) c->greeting.challenge, sizeof c->greeting.challenge);

	if (nread < 0)
		caller_gone(c);
	if (!pgraft_connection_advance(c, nread))
		return;
	error = pgraft_greeting_challenge(&c->greeting);
	if (error != PGRAFT_GREETING_OK)
		accept_refuse(c, error);
	else if (uv_write(&c->write, stream, &buf, 1, challenge_written) != 0)
		pgraft_connection_abort(c);
}

static void
read_hello(PgraftConnection *c)
{
	pgraft_connection_read(c, c->greeting.hello, sizeof c->greeting.hello, hello_read);
}

static void
first_byte_read(uv_stream_t *stream, ssize_t nread, const uv_buf_t *unused)
{
	PgraftConnection *c = stream->data;

	if (nread < 0)
		caller_gone(c);
	if (!pgraft_connection_advance(c, nread))
		return;
	c->plain = c->greeting.hello[0] != PGRAFT_TLS_FIRST_BYTE;
	if (!c->plain)
		pgraft_tunnel_begin(c, c->greeting.hello, 1, read_hello);
	else if (pgraft_links_allow_plain(c->t->config.links, true))
		pgraft_connection_read(c, c->greeting.hello + 1, sizeof c->greeting.hello - 1, hello_read);
	else
		refuse_because(c, "it does not use TLS, which this server requires");
}

static void
name_remote(PgraftConnection *c)
{
	struct sockaddr_in address;
	char host[64] = "an unknown address";

	if (pgraft_stream_remote(c->stream, &address))
		uv_ip4_name(&address, host, sizeof host);
	snprintf(c->remote, sizeof c->remote, "%s", host);
}

/* Includes the new connection. */
static int
pending_of_host(const PgraftTransport *t, const char *host)
{
	int n = 0;

	for (const PgraftConnection *c = t->connections; c != NULL; c = c->next)
		n += c->incoming && !c->aborted && strcmp(c->remote, host) == 0;
	return n;
}

void
pgraft_accept(uv_stream_t *listener, int status)
{
	PgraftTransport *t = listener->data;
	PgraftConnection *c;

	if (status != 0 || t->closing)
		return;
	c = pgraft_connection_new(t);
	if (c == NULL)
		return;
	c->incoming = true;
	t->n_incoming++;
	if (pgraft_connection_open(c) != 0 || uv_accept(listener, c->stream) != 0)
	{
		pgraft_connection_abort(c);
		return;
	}
	name_remote(c);
	if (t->n_incoming > PGRAFT_MAX_PENDING_GREETINGS || pending_of_host(t, c->remote) > PGRAFT_MAX_PENDING_PER_HOST)
	{
		refuse_because(c, "too many greetings at a time");
		return;
	}
	pgraft_connection_tune(c->t, (uv_tcp_t *) c->stream);
	pgraft_connection_read(c, c->greeting.hello, 1, first_byte_read);
}
