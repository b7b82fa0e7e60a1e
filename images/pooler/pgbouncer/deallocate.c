/*
 * deallocate.c
 *	  Lets the SQL command DEALLOCATE free a statement that the client has prepared by protocol.
 *
 * The server has that statement under another name, for all clients.  So only the client's name for it is removed, and
 * the server runs a stand-in.  Like DEALLOCATE, that changes no data, works on a standby, keeps its place in a
 * pipeline, and fails in an aborted transaction.  Any other DEALLOCATE reaches the server as it is.
 */
#include "bouncer.h"

#define STAND_IN  "UNLISTEN \"-\""
#define NAME_SIZE 256

static void
deallocate(PgSocket *client, const char *name, Request *request)
{
	request->is_deallocation = true;
	named_remove(client, name, request);
}

/* Handles any Query. */
Verdict
deallocate_query(PgSocket *client, const Message *message)
{
	const char *sql = message_string(message, 0);
	char name[NAME_SIZE];
	bool is_deallocation = sql != NULL && read_deallocation(sql, name, sizeof(name));
	Request *request;

	if (is_deallocation && named_must_wait(client->link))
		return VERDICT_NEEDS_ANSWER;
	request = request_add(client->link, PqMsg_Query);
	unnamed_note_change(client->link, request, NULL);
	if (!is_deallocation || named_text(client, name) == NULL)
		return VERDICT_PASS;
	deallocate(client, name, request);
	stream_write_message(client, PqMsg_Query, STAND_IN, sizeof(STAND_IN));
	return VERDICT_DROP;
}

void
deallocate_note_bind(PgSocket *client, const char *portal, const char *sql)
{
	char name[NAME_SIZE];

	if (*portal == '\0' && sql != NULL && read_deallocation(sql, name, sizeof(name)))
		client_part(client)->bound_deallocation = strcpy(must_allocate(strlen(name) + 1), name);
}

/* Puts the stand-in into the unnamed portal.  It has a name, because the client may bind its unnamed statement again. */
static void
bind_stand_in(PgSocket *client)
{
	static const char without_parameters[] = STAND_IN "\0\0";
	static const char into_unnamed_portal[] = "\0" STAND_IN_NAME "\0\0\0\0\0\0";

	request_send_close(client, STAND_IN_NAME);
	request_send_parse(client, STAND_IN_NAME, without_parameters, sizeof(without_parameters));
	stream_write_message(client, PqMsg_Bind, into_unnamed_portal, sizeof(into_unnamed_portal));
	request_add(client->link, PqMsg_Bind)->is_hidden = true;
}

/* Handles any Execute. */
Verdict
deallocate_execute(PgSocket *client, const Message *message)
{
	const char *portal = message_string(message, 0);
	const char *name = portal != NULL && *portal == '\0' ? client_part(client)->bound_deallocation : NULL;

	if (name != NULL && named_must_wait(client->link))
		return VERDICT_NEEDS_ANSWER;
	if (name != NULL && named_text(client, name) != NULL)
	{
		bind_stand_in(client);
		deallocate(client, name, request_add(client->link, PqMsg_Execute));
	}
	else
		request_add(client->link, PqMsg_Execute);
	deallocate_forget(client);
	return VERDICT_PASS;
}

void
deallocate_forget(PgSocket *client)
{
	free(client_part(client)->bound_deallocation);
	client_part(client)->bound_deallocation = NULL;
}
