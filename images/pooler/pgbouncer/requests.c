/*
 * requests.c
 *	  The queue of the messages that a server connection has yet to answer.
 *
 * The pool makes up no answer.  Each message that needs one reaches the server, which so decides their order, and what
 * an error skips.
 */
#include "bouncer.h"

static uint64_t last_number;

bool
request_ends_batch(char type)
{
	return type == PqMsg_Sync || type == PqMsg_Query || type == PqMsg_FunctionCall;
}

Request *
request_add(PgSocket *server, char type)
{
	ServerExchange *own = server_part(server);
	Request *request = must_allocate(sizeof(Request));

	request->type = type;
	request->number = ++last_number;
	request->batch = own->batch;
	list_init(&request->node);
	list_append(&own->requests, &request->node);
	own->is_idle = own->is_settled = false;
	if (type == PqMsg_CopyDone)
		return request;
	own->batch += request_ends_batch(type);
	own->may_flush = !request_ends_batch(type);
	own->has_synced = type == PqMsg_Sync;
	if (type != PqMsg_Sync)
		own->executes_last = type == PqMsg_Execute;
	return request;
}

uint64_t
request_last_number(void)
{
	return last_number;
}

Request *
request_first(PgSocket *server)
{
	struct List *first = list_first(&server_part(server)->requests);

	return first == NULL ? NULL : container_of(first, Request, node);
}

void
request_end(PgSocket *server, Request *request, Outcome outcome)
{
	list_del(&request->node);
	if (request->changes_named)
		named_end_request(server, request, outcome);
	if (request->changes_unnamed)
		unnamed_end_request(server, request, outcome);
	free(request);
}

/* The first request has failed, and the server skips all others up to a Sync.  The last one is taken back first. */
void
requests_fail_batch(PgSocket *server)
{
	struct List *requests = &server_part(server)->requests;
	struct List *sync = requests->next;

	while (sync != requests && container_of(sync, Request, node)->type != PqMsg_Sync)
		sync = sync->next;
	server_part(server)->skips = sync == requests;
	while (sync->prev != requests)
		request_end(server, container_of(sync->prev, Request, node),
					sync->prev == requests->next ? OUTCOME_FAILED : OUTCOME_SKIPPED);
}

static Request *
add_hidden(PgSocket *client, char type)
{
	Request *request = request_add(client->link, type);

	request->is_hidden = true;
	return request;
}

/* These three send a hidden request ahead of the client's current message. */
Request *
request_send_sync(PgSocket *client)
{
	stream_write_header(client, PqMsg_Sync, 0);
	return add_hidden(client, PqMsg_Sync);
}

Request *
request_send_close(PgSocket *client, const char *name)
{
	stream_write_header(client, PqMsg_Close, 1 + strlen(name) + 1);
	stream_write(client, "S", 1);
	stream_write_string(client, name);
	return add_hidden(client, PqMsg_Close);
}

/* `text` is what follows the name in a Parse: the SQL, and the types of the parameters. */
Request *
request_send_parse(PgSocket *client, const char *name, const void *text, size_t length)
{
	stream_write_header(client, PqMsg_Parse, strlen(name) + 1 + length);
	stream_write_string(client, name);
	stream_write(client, text, length);
	return add_hidden(client, PqMsg_Parse);
}
