/*
 * copy.c
 *	  Keeps the queue of requests right during and after a COPY FROM STDIN.
 *
 * A server ignores a Sync while it copies, and libpq sends one behind every Execute.  If the COPY fails, nothing tells
 * whether the server had read that Sync by then, or will still answer it.  So the pool sends a marker behind the Sync
 * that follows the COPY: a Close and a Sync of its own.  When the Close is answered, no earlier Sync will be.
 *
 * A CopyDone or CopyFail gets no answer.  It is in the queue, as a CopyDone, to show which Syncs were inside the COPY.
 */
#include "bouncer.h"

/* PostgreSQL's limits for these messages, without their type. */
#define LONGEST_DATA 0x3ffffffeU
#define LONGEST_END	 10000U

/* The first request is the COPY.  Returns the next one that is no Sync, or NULL. */
static const Request *
after_syncs(PgSocket *server, bool *has_syncs)
{
	struct List *requests = &server_part(server)->requests;
	struct List *item = requests->next->next;

	for (*has_syncs = false; item != requests && container_of(item, Request, node)->type == PqMsg_Sync;
		 item = item->next)
		*has_syncs = true;
	return item == requests ? NULL : container_of(item, Request, node);
}

/* A client goes on sending until it notices that its COPY has failed.  Those messages need no server connection. */
Verdict
copy_from_client(PgSocket *client, const Message *message)
{
	PgSocket *server = client->link;
	ServerExchange *own;

	/* The server would close the connection, which another client may have by then. */
	if (message->length - 1 > (message->type == PqMsg_CopyData ? LONGEST_DATA : LONGEST_END))
		return VERDICT_INVALID;
	if (server == NULL || request_first(server) == NULL)
		return VERDICT_DROP;
	if (message->type == PqMsg_CopyData)
		return VERDICT_PASS;
	own = server_part(server);
	request_add(server, PqMsg_CopyDone);
	own->needs_marker |= own->executes_last && own->has_synced;
	own->may_flush |= own->executes_last;
	own->executes_last = false;
	return VERDICT_PASS;
}

/* For any request but a Sync.  Ahead of the marker, the pool could not tell whether the server skips or runs it. */
bool
copy_allows_request(PgSocket *server)
{
	ServerExchange *own = server_part(server);

	if (own->needs_marker && own->doubts_syncs)
		return false;
	own->lacks_marker |= own->needs_marker;
	own->needs_marker = false;
	return true;
}

void
copy_after_sync(PgSocket *client)
{
	if (!server_part(client->link)->needs_marker)
		return;
	server_part(client->link)->needs_marker = false;
	request_send_close(client, STAND_IN_NAME);
	request_send_sync(client);
}

/* Returns false if the server would wait for data behind a message that waits for the server. */
bool
copy_begins(PgSocket *server)
{
	bool has_syncs;

	if (request_first(server) == NULL)
		return false;
	server_part(server)->is_copying = true;
	return !client_part(server->link)->awaits_answer || after_syncs(server, &has_syncs) != NULL;
}

/* The first request is the COPY.  The server has ignored the Syncs between it and its end. */
void
copy_succeeds(PgSocket *server)
{
	struct List *copy = &request_first(server)->node;
	bool has_ended = false;

	server_part(server)->is_copying = false;
	while (!has_ended && copy->next != &server_part(server)->requests)
	{
		Request *next = container_of(copy->next, Request, node);

		has_ended = next->type == PqMsg_CopyDone;
		request_end(server, next, OUTCOME_SKIPPED);
	}
}

/* Returns false if the pool cannot know what the server does with the requests that follow. */
bool
copy_fails(PgSocket *server)
{
	ServerExchange *own = server_part(server);

	if (own->lacks_marker)
		return false;
	own->is_copying = false;
	if (after_syncs(server, &own->doubts_syncs) == NULL)
		own->needs_marker |= own->executes_last && own->doubts_syncs;
	return true;
}

/* Returns the request that the server's next answer belongs to, or NULL. */
Request *
copy_skip_unanswered(PgSocket *server, bool is_ready_for_query)
{
	ServerExchange *own = server_part(server);
	bool skips_syncs = own->doubts_syncs && !is_ready_for_query;
	Request *first;

	while ((first = request_first(server)) != NULL &&
		   (first->type == PqMsg_CopyDone || (skips_syncs && first->type == PqMsg_Sync)))
		request_end(server, first, OUTCOME_SKIPPED);
	if (first == NULL || skips_syncs)
		own->doubts_syncs = false;
	if (first == NULL)
		own->needs_marker = own->lacks_marker = false;
	return first;
}
