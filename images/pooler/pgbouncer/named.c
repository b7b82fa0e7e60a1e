/*
 * named.c
 *	  The statements that a client has prepared by protocol, under the names that it has given them.
 *
 * A request changes the names when it is sent, because the next message may already need the result.  If the server
 * then fails or skips the request, the change is taken back.  Within a batch that is exact, since the server skips all
 * later requests too.  A later batch would run regardless, so its use of a name waits for the answers.
 */
#include "bouncer.h"

/* PostgreSQL ignores the rest of a name. */
#define LONGEST_NAME 63

typedef struct ClientStatement
{
	UT_hash_handle hh;
	struct Text *text;
	uint64_t parsed_at; /* the number of the request */
	char name[];
} ClientStatement;

static ClientStatement *
find_statement(PgSocket *client, const char *name)
{
	ClientStatement *statement;

	HASH_FIND(hh, client_part(client)->statements, name, strnlen(name, LONGEST_NAME), statement);
	return statement;
}

static void
add_statement(PgSocket *client, ClientStatement *statement)
{
	HASH_ADD(hh, client_part(client)->statements, name, strnlen(statement->name, LONGEST_NAME), statement);
}

static void
free_statement(ClientStatement *statement)
{
	text_release(statement->text);
	free(statement);
}

static void
drop_statement(PgSocket *client, ClientStatement *statement)
{
	HASH_DEL(client_part(client)->statements, statement);
	free_statement(statement);
}

bool
named_must_wait(PgSocket *server)
{
	const ServerExchange *own = server_part(server);

	return own->named_changes > 0 && own->named_changes_batch != own->batch;
}

void
named_note_change(PgSocket *server, Request *request)
{
	server_part(server)->named_changes += !request->changes_named;
	server_part(server)->named_changes_batch = request->batch;
	request->changes_named = true;
}

/* The first request that runs SQL, or NULL.  It may be a DEALLOCATE ALL. */
static const Request *
first_command(PgSocket *server)
{
	struct List *item;

	list_for_each(item, &server_part(server)->requests)
	{
		const Request *request = container_of(item, Request, node);

		if (request->type == PqMsg_Query || request->type == PqMsg_Execute)
			return request;
	}
	return NULL;
}

Verdict
named_parse(PgSocket *client, const Message *message, const char *name)
{
	PgSocket *server = client->link;
	const char *sql = message_string(message, strlen(name) + 1);
	bool is_in_use = find_statement(client, name) != NULL;
	const Request *command = is_in_use ? first_command(server) : NULL;
	ClientStatement *statement;
	Request *request;
	size_t length;

	if (sql == NULL)
		return VERDICT_INVALID;
	if (named_must_wait(server) || (command != NULL && command->batch != server_part(server)->batch))
		return VERDICT_NEEDS_ANSWER;
	length = message->head + message->length - (const uint8_t *) sql;
	if (is_in_use && command == NULL)
	{
		server_statement_refuse_duplicate(client, sql, length)->is_hidden = false;
		return VERDICT_DROP;
	}
	statement = must_allocate(sizeof(ClientStatement) + strlen(name) + 1);
	strcpy(statement->name, name);
	statement->text = text_find(sql, length);
	request = server_statement_parse(client, statement->text);
	request->is_hidden = false;
	statement->parsed_at = request->number;
	/* The answer of a command in this batch may never come before the next Sync.  Assume that it frees the name. */
	named_remove(client, name, request);
	add_statement(client, statement);
	request->added = statement;
	return VERDICT_DROP;
}

/* For a name that the pool does not know.  The SQL command PREPARE may have made it, unless it is one of the pool's. */
static const char *
foreign_name(const char *name)
{
	return strncmp(name, SERVER_NAME_PREFIX, strlen(SERVER_NAME_PREFIX)) == 0 ? UNKNOWN_NAME : name;
}

/* The server keeps its statement for other clients. */
void
named_close(PgSocket *client, const char *name)
{
	Request *request = request_send_close(client, foreign_name(name));

	request->is_hidden = false;
	named_remove(client, name, request);
}

/* Has the statement parsed if the server connection lacks it.  Returns the name to use there. */
const char *
named_on_server(PgSocket *client, const char *name)
{
	const ClientStatement *statement = find_statement(client, name);

	return statement == NULL ? foreign_name(name) : server_statement_use(client, statement->text, statement->parsed_at);
}

/* The SQL of the client's statement, or NULL if it has none of that name. */
const char *
named_text(PgSocket *client, const char *name)
{
	const ClientStatement *statement = find_statement(client, name);

	return statement == NULL ? NULL : text_sql(statement->text);
}

void
named_remove(PgSocket *client, const char *name, Request *request)
{
	request->removed = find_statement(client, name);
	if (request->removed == NULL)
		return;
	HASH_DEL(client_part(client)->statements, request->removed);
	named_note_change(client->link, request);
}

/* This request has dropped all statements of the server connection.  Those of later requests are not affected. */
void
named_remove_all(PgSocket *server, const Request *request)
{
	ClientStatement *statement, *next;
	struct List *item;

	server_part(server)->stale_until = request->number;
	HASH_ITER(hh, client_part(server->link)->statements, statement, next)
	{
		if (statement->parsed_at < request->number)
			drop_statement(server->link, statement);
	}
	list_for_each(item, &server_part(server)->requests)
	{
		Request *later = container_of(item, Request, node);

		if (later->removed == NULL || later->removed->parsed_at > request->number)
			continue;
		free_statement(later->removed);
		later->removed = NULL;
	}
}

void
named_end_request(PgSocket *server, Request *request, Outcome outcome)
{
	/* A Query counts as answered even if it has failed, and then its DEALLOCATE is still open. */
	bool is_undone = outcome != OUTCOME_LOST && (outcome != OUTCOME_ANSWERED || request->is_deallocation);

	server_part(server)->named_changes--;
	if (request->text != NULL)
		server_statement_end_request(server, request, outcome);
	if (request->added != NULL && is_undone)
		drop_statement(server->link, request->added);
	if (request->removed != NULL && is_undone)
		add_statement(server->link, request->removed);
	else if (request->removed != NULL)
		free_statement(request->removed);
}

void
named_free_client(PgSocket *client)
{
	ClientStatement *statement, *next;

	HASH_ITER(hh, client_part(client)->statements, statement, next)
	{
		drop_statement(client, statement);
	}
}
