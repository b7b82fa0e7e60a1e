/*
 * server_statements.c
 *	  The named statements on a server connection, which its clients share.
 *
 * Each text has one name on all servers, so a Bind can never run another text.  The server parses a text whenever a
 * client does, in place of the statement that it had.  A client uses no statement that is older than its own Parse,
 * because that one may be from before a change of the schema.
 */
#include "bouncer.h"

/* For each server connection.  Beyond that, the statement that was used least recently is closed. */
#define MOST_STATEMENTS 200

typedef struct Text
{
	UT_hash_handle hh;
	unsigned users;
	char name[sizeof(SERVER_NAME_PREFIX) + 20];
	size_t length;
	char bytes[]; /* the SQL, and the types of the parameters */
} Text;

typedef struct ServerStatement
{
	UT_hash_handle hh;
	struct List node; /* in recently_used */
	Text *text;
	uint64_t parsed_at; /* the number of the request, or 0 if the server may or may not have the statement */
} ServerStatement;

static Text *texts;
static uint64_t last_text_number;

static Text *
text_hold(Text *text)
{
	text->users++;
	return text;
}

/* Pass the result to text_release(). */
Text *
text_find(const void *bytes, size_t length)
{
	Text *text;

	HASH_FIND(hh, texts, bytes, length, text);
	if (text != NULL)
		return text_hold(text);
	text = must_allocate(sizeof(Text) + length);
	snprintf(text->name, sizeof(text->name), SERVER_NAME_PREFIX "%" PRIu64, ++last_text_number);
	text->length = length;
	memcpy(text->bytes, bytes, length);
	HASH_ADD(hh, texts, bytes, length, text);
	return text_hold(text);
}

void
text_release(Text *text)
{
	if (--text->users > 0)
		return;
	HASH_DEL(texts, text);
	free(text);
}

const char *
text_sql(const Text *text)
{
	return text->bytes;
}

static ServerStatement *
find_or_add(PgSocket *server, Text *text)
{
	ServerExchange *own = server_part(server);
	ServerStatement *statement;

	HASH_FIND_PTR(own->statements, &text, statement);
	if (statement == NULL)
	{
		statement = must_allocate(sizeof(ServerStatement));
		statement->text = text_hold(text);
		list_init(&statement->node);
		HASH_ADD_PTR(own->statements, text, statement);
	}
	list_del(&statement->node);
	list_append(&own->recently_used, &statement->node);
	return statement;
}

static void
drop_statement(PgSocket *server, ServerStatement *statement)
{
	HASH_DEL(server_part(server)->statements, statement);
	list_del(&statement->node);
	text_release(statement->text);
	free(statement);
}

static Request *
note_change(PgSocket *server, Request *request, Text *text)
{
	request->text = text_hold(text);
	named_note_change(server, request);
	return request;
}

static void
close_surplus(PgSocket *client)
{
	PgSocket *server = client->link;

	while (HASH_COUNT(server_part(server)->statements) > MOST_STATEMENTS)
	{
		ServerStatement *oldest = container_of(list_first(&server_part(server)->recently_used), ServerStatement, node);

		note_change(server, request_send_close(client, oldest->text->name), oldest->text);
		drop_statement(server, oldest);
	}
}

/* Returns the hidden Parse. */
Request *
server_statement_parse(PgSocket *client, Text *text)
{
	ServerStatement *statement = find_or_add(client->link, text);
	Request *request;

	close_surplus(client);
	request_send_close(client, text->name);
	request = request_send_parse(client, text->name, text->bytes, text->length);
	statement->parsed_at = request->number;
	return note_change(client->link, request, text);
}

/* Returns a hidden Parse that fails as PostgreSQL fails one whose name is in use. */
Request *
server_statement_refuse_duplicate(PgSocket *client, const void *bytes, size_t length)
{
	static const uint8_t empty_statement[3];

	request_send_close(client, STAND_IN_NAME);
	request_send_parse(client, STAND_IN_NAME, empty_statement, sizeof(empty_statement));
	return request_send_parse(client, STAND_IN_NAME, bytes, length);
}

/* For a client whose own Parse was the request `parsed_at`.  Returns the name on the server. */
const char *
server_statement_use(PgSocket *client, Text *text, uint64_t parsed_at)
{
	const ServerStatement *statement = find_or_add(client->link, text);

	if (statement->parsed_at < parsed_at || statement->parsed_at <= server_part(client->link)->stale_until)
		server_statement_parse(client, text);
	return text->name;
}

void
server_statement_end_request(PgSocket *server, Request *request, Outcome outcome)
{
	if (outcome == OUTCOME_FAILED || outcome == OUTCOME_SKIPPED)
		find_or_add(server, request->text)->parsed_at = 0;
	text_release(request->text);
}

void
server_statements_free(PgSocket *server)
{
	ServerStatement *statement, *next;

	HASH_ITER(hh, server_part(server)->statements, statement, next)
	{
		drop_statement(server, statement);
	}
}
