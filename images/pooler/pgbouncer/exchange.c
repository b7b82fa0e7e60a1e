/*
 * exchange.c
 *	  Takes PgBouncer's events, and decides when a client gets a server connection and when it gives that back.
 */
#include "bouncer.h"

/* Whether the event is ours.  Both sides change hands only between two messages. */
bool
exchange_takes(PgSocket *socket, SBufEvent event)
{
	PgSocket *client = is_server_socket(socket) ? socket->link : socket;

	if (event != SBUF_EV_READ && event != SBUF_EV_FLUSH)
		return false;
	if (client == NULL || client->state != CL_ACTIVE || client->wait_for_welcome || socket->setting_vars)
		return false;
	return !client->pool->db->admin && !client->replication;
}

/* PgBouncer reads a connection that has no client, and must find the start of a message there. */
static bool
has_passed_all(PgSocket *server)
{
	const Stream *stream = &server->exchange.stream;

	return stream_has_sent_all(server) && sbuf_is_empty(&server->sbuf) && stream->remaining == 0 &&
		   mbuf_written(&stream->held) == 0;
}

/* Takes the connection from its client, if that is between two transactions and has no state there. */
void
exchange_settle(PgSocket *server)
{
	ServerExchange *own = server_part(server);

	if (!own->is_idle || !stream_has_sent_all(server->link))
		return;
	/* This stays true while a listener does not read its notifications, so that it cannot delay a switchover. */
	own->is_settled |= has_passed_all(server);
	if (own->is_kept && own->is_settled)
		kept_dismiss_if_due(server);
	else if (!own->is_kept && has_passed_all(server))
	{
		/* A connection that is not ready is closed when its client leaves, so only this place makes one ready. */
		server->ready = true;
		release_server(server);
	}
}

static bool
get_server(PgSocket *client)
{
	/* query_wait_timeout counts from here. */
	if (client->query_start == 0)
		client->query_start = get_cached_time();
	return find_server(client);
}

static void
disconnect_for(PgSocket *client, Verdict verdict)
{
	if (verdict == VERDICT_TERMINATE)
		disconnect_client(client, false, "client close request");
	else if (verdict == VERDICT_AMBIGUOUS_COPY)
		disconnect_client(client, true,
						  "after a COPY the pool needs a CopyDone or CopyFail, and a Sync if the COPY began with one");
	else
		disconnect_client(client, true, "the pool cannot read a message of this connection");
}

bool
exchange_client_event(PgSocket *client, SBufEvent event, struct MBuf *data)
{
	Verdict verdict;

	if (event == SBUF_EV_FLUSH)
	{
		/* The server may have finished while the client was in the middle of a message. */
		if (client->link != NULL)
			exchange_settle(client->link);
		return true;
	}
	client->request_time = get_cached_time();
	while ((verdict = stream_read(client, data, &client_reader)) == VERDICT_NEEDS_SERVER)
	{
		if (!get_server(client))
			return false;
	}
	if (verdict == VERDICT_NEEDS_ANSWER && sbuf_pause(&client->sbuf))
		client_part(client)->awaits_answer = true;
	else if (verdict != VERDICT_PASS)
		disconnect_for(client, verdict);
	return verdict == VERDICT_PASS;
}

bool
exchange_server_event(PgSocket *server, SBufEvent event, struct MBuf *data)
{
	PgSocket *client = server->link;
	Verdict verdict;

	if (event == SBUF_EV_FLUSH)
	{
		exchange_settle(server);
		if (client->state == CL_ACTIVE && client_part(client)->awaits_answer)
		{
			client_part(client)->awaits_answer = false;
			sbuf_continue(&client->sbuf);
		}
		return true;
	}
	server->request_time = get_cached_time();
	verdict = stream_read(server, data, &server_reader);
	if (verdict != VERDICT_PASS)
		disconnect_for(client, verdict);
	return verdict == VERDICT_PASS;
}

void
exchange_begin_server(PgSocket *server)
{
	list_init(&server_part(server)->requests);
	list_init(&server_part(server)->recently_used);
}

void
exchange_free_client(PgSocket *client)
{
	named_free_client(client);
	unnamed_free_client(client);
	deallocate_forget(client);
	session_free(client);
	mbuf_free(&client->exchange.stream.held);
}

void
exchange_free_server(PgSocket *server)
{
	Request *request;

	while ((request = request_first(server)) != NULL)
		request_end(server, request, OUTCOME_LOST);
	server_statements_free(server);
	session_free(server);
	mbuf_free(&server->exchange.stream.held);
}
