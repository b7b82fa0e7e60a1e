/*
 * unnamed.c
 *	  Keeps the unnamed statement with the client that has parsed it.
 *
 * A client may get another server connection between its Parse and its Bind.  So each such Parse gets a number, and
 * is copied.  A Bind or Describe goes through alone only if the server connection is sure to have the statement of
 * that number.  Otherwise the copy goes ahead of it.  Without a copy a Close does, and the server itself then says
 * that the statement does not exist.
 */
#include "bouncer.h"

/* Each client may have a copy of up to SMALL_COPY bytes.  The larger ones share LARGE_COPIES, and the oldest goes. */
#define SMALL_COPY	 (4 * 1024)
#define LARGE_COPIES (64 * 1024 * 1024)
/* The header, and the empty name. */
#define TEXT_OFFSET (NEW_HEADER_LEN + 1)

typedef struct Unnamed
{
	struct List node; /* in large_copies */
	uint64_t id;
	size_t length;
	char *text; /* the SQL and the types of the parameters, or NULL if they took too much memory */
} Unnamed;

static LIST(large_copies);
static size_t large_bytes;

static void
drop_text(Unnamed *unnamed)
{
	if (unnamed->text != NULL && unnamed->length > SMALL_COPY)
	{
		list_del(&unnamed->node);
		large_bytes -= unnamed->length;
	}
	free(unnamed->text);
	unnamed->text = NULL;
}

static void
free_unnamed(Unnamed *unnamed)
{
	if (unnamed != NULL)
		drop_text(unnamed);
	free(unnamed);
}

static Unnamed *
copy_of(const Message *parse, uint64_t id)
{
	Unnamed *unnamed = must_allocate(sizeof(Unnamed));

	unnamed->id = id;
	if (message_string(parse, 1) == NULL)
		return unnamed;
	unnamed->length = parse->length - TEXT_OFFSET;
	unnamed->text = memcpy(must_allocate(unnamed->length), parse->head + TEXT_OFFSET, unnamed->length);
	if (unnamed->length <= SMALL_COPY)
		return unnamed;
	large_bytes += unnamed->length;
	while (large_bytes > LARGE_COPIES)
		drop_text(container_of(list_first(&large_copies), Unnamed, node));
	list_init(&unnamed->node);
	list_append(&large_copies, &unnamed->node);
	return unnamed;
}

/* An earlier batch may be skipped, and would then leave another client's statement in place. */
bool
unnamed_must_wait(PgSocket *server)
{
	const ServerExchange *own = server_part(server);

	return own->unnamed_change != NULL && own->unnamed_change->batch != own->batch;
}

/* The request replaces the server's unnamed statement with that of `parse`, or ends it. */
void
unnamed_note_change(PgSocket *server, Request *request, const Message *parse)
{
	request->changes_unnamed = true;
	request->unnamed = parse == NULL ? NULL : copy_of(parse, request->number);
	server_part(server)->unnamed_change = request;
}

void
unnamed_before_use(PgSocket *client)
{
	const Unnamed *unnamed = client_part(client)->unnamed;
	PgSocket *server = client->link;

	/* If a change in this batch fails, the server skips the use too. */
	if (server_part(server)->unnamed_change != NULL)
		return;
	if (unnamed != NULL && unnamed->id == server_part(server)->unnamed_id)
		return;
	if (unnamed != NULL && unnamed->text != NULL)
	{
		unnamed_note_change(server, request_send_parse(client, "", unnamed->text, unnamed->length), NULL);
		return;
	}
	if (unnamed != NULL)
		slog_warning(client, "the unnamed statement was too large to keep; bind it in the transaction that parses it");
	unnamed_note_change(server, request_send_close(client, ""), NULL);
}

/* The SQL that the client's next Bind of the unnamed statement gets, or NULL. */
const char *
unnamed_text(PgSocket *client)
{
	const Request *change = server_part(client->link)->unnamed_change;
	const Unnamed *unnamed = change == NULL || change->is_hidden ? client_part(client)->unnamed : change->unnamed;

	return unnamed == NULL ? NULL : unnamed->text;
}

void
unnamed_end_request(PgSocket *server, Request *request, Outcome outcome)
{
	ServerExchange *own = server_part(server);
	PgSocket *client = server->link;
	const Unnamed *parsed;

	if (own->unnamed_change == request)
		own->unnamed_change = NULL;
	if (outcome != OUTCOME_ANSWERED)
	{
		free_unnamed(request->unnamed);
		request->unnamed = NULL;
	}
	if (outcome == OUTCOME_SKIPPED || outcome == OUTCOME_LOST)
		return;
	if (!request->is_hidden)
	{
		free_unnamed(client_part(client)->unnamed);
		client_part(client)->unnamed = request->unnamed;
	}
	/* A text that is not valid in its encoding leaves the former statement in place, so only a success is sure. */
	parsed = request->type == PqMsg_Parse && outcome == OUTCOME_ANSWERED ? client_part(client)->unnamed : NULL;
	own->unnamed_id = parsed == NULL ? 0 : parsed->id;
}

void
unnamed_free_client(PgSocket *client)
{
	free_unnamed(client_part(client)->unnamed);
}
