/*
 * from_server.c
 *	  Matches a server's messages with the requests, and decides which of them the client gets.
 *
 * An answer that fits no request ends both connections, because the next answers could not be trusted.
 */
#include "bouncer.h"

static unsigned
head_length(const Message *message)
{
	switch (message->type)
	{
		case PqMsg_ReadyForQuery:
		case PqMsg_CommandComplete:
		case PqMsg_ParameterStatus:
		case SESSION_REPORT:
			return message->length;
		default:
			return NEW_HEADER_LEN;
	}
}

static Verdict
answer(PgSocket *server, Request *request, char request_type)
{
	Verdict verdict;

	if (request == NULL || request->type != request_type)
		return VERDICT_INVALID;
	verdict = request->is_hidden ? VERDICT_DROP : VERDICT_PASS;
	request_end(server, request, OUTCOME_ANSWERED);
	return verdict;
}

/* For the messages that end an Execute or a Describe, and that are only a part of the answer to a Query. */
static Verdict
answer_unless_query(PgSocket *server, Request *request, char request_type)
{
	return request != NULL && request->type == PqMsg_Query ? VERDICT_PASS : answer(server, request, request_type);
}

static Verdict
handle_ready(PgSocket *server, const Message *message)
{
	Request *request = copy_skip_unanswered(server, true);
	Verdict verdict;

	if (request == NULL || !request_ends_batch(request->type) || message->length != NEW_HEADER_LEN + 1)
		return VERDICT_INVALID;
	verdict = answer(server, request, request->type);
	if (copy_skip_unanswered(server, true) != NULL)
		return verdict;
	server_part(server)->is_idle = message->head[NEW_HEADER_LEN] == 'I';
	server->link->query_start = 0;
	server->pool->stats.query_count++;
	server->pool->stats.xact_count += server_part(server)->is_idle;
	return verdict;
}

static Verdict
handle_error(PgSocket *server, Request *request)
{
	if (server_part(server)->is_copying && !copy_fails(server))
		return VERDICT_AMBIGUOUS_COPY;
	if (request != NULL && !request_ends_batch(request->type))
		requests_fail_batch(server);
	return VERDICT_PASS;
}

static Verdict
handle_command_complete(PgSocket *server, Request *request, const Message *message)
{
	static const char deallocated[] = "DEALLOCATE";
	const char *tag = message_string(message, 0);

	if (request == NULL || tag == NULL || (request->type != PqMsg_Query && request->type != PqMsg_Execute))
		return VERDICT_INVALID;
	if (server_part(server)->is_copying)
		copy_succeeds(server);
	if (strcmp(tag, "DEALLOCATE ALL") == 0 || strcmp(tag, "DISCARD ALL") == 0)
		named_remove_all(server, request);
	if (!request->is_deallocation)
		return answer_unless_query(server, request, PqMsg_Execute);
	request->is_deallocation = false;
	stream_write_message(server, PqMsg_CommandComplete, deallocated, sizeof(deallocated));
	answer_unless_query(server, request, PqMsg_Execute);
	return VERDICT_DROP;
}

static Verdict
handle_parameter(PgSocket *server, const Message *message)
{
	const char *name = message_string(message, 0);
	const char *value = name == NULL ? NULL : message_string(message, strlen(name) + 1);

	if (value == NULL)
		return VERDICT_INVALID;
	session_note_parameter(server, name, value);
	return VERDICT_PASS;
}

static Verdict
handle_answer(PgSocket *server, Request *request, const Message *message)
{
	switch (message->type)
	{
		case PqMsg_ErrorResponse:
			return handle_error(server, request);
		case PqMsg_CommandComplete:
			return handle_command_complete(server, request, message);
		case PqMsg_ParseComplete:
			return answer(server, request, PqMsg_Parse);
		case PqMsg_BindComplete:
			return answer(server, request, PqMsg_Bind);
		case PqMsg_CloseComplete:
			return answer(server, request, PqMsg_Close);
		case PqMsg_RowDescription:
		case PqMsg_NoData:
			return answer_unless_query(server, request, PqMsg_Describe);
		case PqMsg_EmptyQueryResponse:
		case PqMsg_PortalSuspended:
			return answer_unless_query(server, request, PqMsg_Execute);
		case PqMsg_CopyInResponse:
			return copy_begins(server) ? VERDICT_PASS : VERDICT_AMBIGUOUS_COPY;
		case PqMsg_ParameterDescription:
		case PqMsg_FunctionCallResponse:
		case PqMsg_CopyOutResponse:
			return VERDICT_PASS;
		default:
			return VERDICT_INVALID;
	}
}

/* The client has got the notices about that statement at its own Parse. */
static bool
is_parsing_again(PgSocket *server)
{
	const Request *request = request_first(server);

	return request != NULL && request->type == PqMsg_Parse && request->is_hidden;
}

static Verdict
handle(PgSocket *server, const Message *message)
{
	switch (message->type)
	{
		case PqMsg_DataRow:
		case PqMsg_CopyData:
		case PqMsg_CopyDone:
		case PqMsg_NotificationResponse:
			return VERDICT_PASS;
		case PqMsg_NoticeResponse:
			return is_parsing_again(server) ? VERDICT_DROP : VERDICT_PASS;
		case PqMsg_ParameterStatus:
			return handle_parameter(server, message);
		case SESSION_REPORT:
			return session_handle_report(server, message);
		case PqMsg_ReadyForQuery:
			return handle_ready(server, message);
		default:
			return handle_answer(server, copy_skip_unanswered(server, false), message);
	}
}

const Reader server_reader = {head_length, handle};
