/*
 * from_client.c
 *	  Decides what a client's message becomes on its way to the server.
 */
#include "bouncer.h"

/* The head of a Bind, Describe, Close or Execute.  PostgreSQL looks at only 63 bytes of a name. */
#define ROOM_FOR_NAMES 4096

static unsigned
head_length(const Message *message)
{
	switch (message->type)
	{
		case PqMsg_Parse:
			/* The pool keeps the text of a statement, unless that is unnamed and very large. */
			if (message->length > LARGEST_UNNAMED &&
				(message->head_length == NEW_HEADER_LEN || message->head[NEW_HEADER_LEN] == '\0'))
				return NEW_HEADER_LEN + 1;
			return message->length;
		case PqMsg_Bind:
		case PqMsg_Describe:
		case PqMsg_Close:
		case PqMsg_Execute:
			return ROOM_FOR_NAMES;
		case PqMsg_Query:
			return message->length <= LONGEST_DEALLOCATION ? message->length : NEW_HEADER_LEN;
		default:
			return NEW_HEADER_LEN;
	}
}

/* Passes the message on with another statement in place of `name`, which points into its head. */
static Verdict
rename_statement(PgSocket *client, const Message *message, const char *name, const char *new_name)
{
	const uint8_t *body = message->head + NEW_HEADER_LEN;
	const uint8_t *rest = (const uint8_t *) name + strlen(name) + 1;

	stream_write_header(client, message->type, message->length - NEW_HEADER_LEN - strlen(name) + strlen(new_name));
	stream_write(client, body, (const uint8_t *) name - body);
	stream_write_string(client, new_name);
	stream_write(client, rest, message->head + message->head_length - rest);
	return VERDICT_REPLACED;
}

/* For a Bind, or a Describe of a statement. */
static Verdict
use_statement(PgSocket *client, const Message *message, const char *name)
{
	PgSocket *server = client->link;
	Verdict verdict = VERDICT_PASS;

	if (*name == '\0' ? unnamed_must_wait(server) : named_must_wait(server))
		return VERDICT_NEEDS_ANSWER;
	if (*name == '\0')
		unnamed_before_use(client);
	else
		verdict = rename_statement(client, message, name, named_on_server(client, name));
	request_add(server, message->type);
	return verdict;
}

static Verdict
handle_parse(PgSocket *client, const Message *message)
{
	const char *name = message_string(message, 0);

	if (name == NULL)
		return VERDICT_INVALID;
	if (*name != '\0')
		return named_parse(client, message, name);
	unnamed_note_change(client->link, request_add(client->link, PqMsg_Parse), message);
	return VERDICT_PASS;
}

static Verdict
handle_bind(PgSocket *client, const Message *message)
{
	const char *portal = message_string(message, 0);
	const char *name = portal == NULL ? NULL : message_string(message, strlen(portal) + 1);
	Verdict verdict;

	if (name == NULL)
		return VERDICT_INVALID;
	verdict = use_statement(client, message, name);
	if (verdict != VERDICT_NEEDS_ANSWER)
		deallocate_note_bind(client, portal, *name == '\0' ? unnamed_text(client) : named_text(client, name));
	return verdict;
}

static Verdict
handle_describe_or_close(PgSocket *client, const Message *message)
{
	const char *name = message_string(message, 1);

	if (name == NULL)
		return VERDICT_INVALID;
	if (message->head[NEW_HEADER_LEN] != 'S')
		request_add(client->link, message->type);
	else if (message->type == PqMsg_Describe)
		return use_statement(client, message, name);
	else if (*name == '\0')
		unnamed_note_change(client->link, request_add(client->link, PqMsg_Close), NULL);
	else if (named_must_wait(client->link))
		return VERDICT_NEEDS_ANSWER;
	else
	{
		named_close(client, name);
		return VERDICT_DROP;
	}
	return VERDICT_PASS;
}

static Verdict
handle_sync(PgSocket *client, const Message *message)
{
	if (message->length != NEW_HEADER_LEN)
		return VERDICT_INVALID;
	server_part(client->link)->skips = false;
	request_send_sync(client)->is_hidden = false;
	copy_after_sync(client);
	return VERDICT_DROP;
}

static Verdict
handle_request(PgSocket *client, const Message *message)
{
	/* From here on the pool's records may be ahead of the server, so the connection must end if the client does. */
	client->link->ready = false;
	session_begin(client);
	/* Between a Bind and its Execute, anything but a Describe may have ended the portal. */
	if (message->type != PqMsg_Describe && message->type != PqMsg_Execute)
		deallocate_forget(client);
	if (message->type == PqMsg_Sync)
		return handle_sync(client, message);
	/* The server would ignore the message, so it must not change what the pool knows either. */
	if (server_part(client->link)->skips)
		return VERDICT_DROP;
	if (!copy_allows_request(client->link))
		return VERDICT_AMBIGUOUS_COPY;
	switch (message->type)
	{
		case PqMsg_Parse:
			return handle_parse(client, message);
		case PqMsg_Bind:
			return handle_bind(client, message);
		case PqMsg_Describe:
		case PqMsg_Close:
			return handle_describe_or_close(client, message);
		case PqMsg_Execute:
			return deallocate_execute(client, message);
		case PqMsg_Query:
			return deallocate_query(client, message);
		default:
			request_add(client->link, message->type);
			return VERDICT_PASS;
	}
}

/* A Flush gets no answer, so one that has nothing to flush would take a server connection for ever. */
static Verdict
handle_flush(PgSocket *client, const Message *message)
{
	/* The server's error about it could come when another client has the connection. */
	if (message->length != NEW_HEADER_LEN)
		return VERDICT_INVALID;
	if (client->link == NULL || !server_part(client->link)->may_flush)
		return VERDICT_DROP;
	server_part(client->link)->may_flush = false;
	return VERDICT_PASS;
}

static Verdict
handle(PgSocket *client, const Message *message)
{
	switch (message->type)
	{
		case PqMsg_Parse:
		case PqMsg_Bind:
		case PqMsg_Describe:
		case PqMsg_Execute:
		case PqMsg_Close:
		case PqMsg_Sync:
		case PqMsg_Query:
		case PqMsg_FunctionCall:
			return client->link == NULL ? VERDICT_NEEDS_SERVER : handle_request(client, message);
		case PqMsg_Flush:
			return handle_flush(client, message);
		case PqMsg_CopyData:
		case PqMsg_CopyDone:
		case PqMsg_CopyFail:
			return copy_from_client(client, message);
		case PqMsg_Terminate:
			return VERDICT_TERMINATE;
		default:
			return VERDICT_INVALID;
	}
}

const Reader client_reader = {head_length, handle};
