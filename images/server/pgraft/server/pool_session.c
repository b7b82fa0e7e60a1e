/*
 * pool_session.c
 *	  The messages between a pool and one of its sessions.  See pool.h.
 *
 * They are no SQL, so no client can send, change or hide them, and they appear in no log.  The session adds its report
 * to its own output, ahead of ReadyForQuery.  PostgreSQL has no hook for input, but a Flush message calls the output's
 * flush().  So the pool announces its message with two of them, and flush() reads it.  The pool never passes on two of a
 * client's in a row.
 */
#include "postgres.h"

#include "access/xact.h"
#include "libpq/auth.h"
#include "libpq/libpq.h"
#include "libpq/pqformat.h"
#include "libpq/protocol.h"
#include "miscadmin.h"
#include "replication/walsender.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "server/pool.h"

/* images/pooler/pgbouncer/session.c has the same values. */
#define PARAMETER "pgraft_pool.reports"
#define VERSION	  "1"

#define REPORT				  'r'
#define REPORT_KEPT			  1
#define REPORT_SETTINGS		  2
#define REPORT_OWN_STATEMENTS 4

#define NEW_CLIENT			'h'
#define NEW_CLIENT_SETTINGS 1
#define NEW_CLIENT_PLANS	2
#define NEW_CLIENT_LIMIT	(1024 * 1024)

static ClientAuthentication_hook_type previous_authentication_hook;
static const PQcommMethods *original_methods;
static PQcommMethods methods;

static bool has_begun;
static bool is_kept;
static bool settings_can_move = true;
static StringInfoData pools_settings; /* what the pool knows */

static bool is_idle;	/* the last answer was a ReadyForQuery outside a transaction */
static bool has_output; /* since the last flush */
static int empty_flushes;

static bool is_quiet; /* the client sees nothing of our own transactions but their failure */
static MemoryContext callers_context;

void
pgraft_pool_start_transaction(void)
{
	HOLD_INTERRUPTS();
	ExitOnAnyError = is_quiet = true;
	callers_context = CurrentMemoryContext;
	StartTransactionCommand();
}

void
pgraft_pool_commit(void)
{
	CommitTransactionCommand();
	MemoryContextSwitchTo(callers_context);
	/* The client knows its own settings, and must not be told that they have changed. */
	ReportChangedGUCOptions();
	ExitOnAnyError = is_quiet = false;
	RESUME_INTERRUPTS();
}

bool
pgraft_pool_has_transaction(void)
{
	return is_quiet;
}

static void
remember_settings(const char *list, int length)
{
	resetStringInfo(&pools_settings);
	appendBinaryStringInfo(&pools_settings, list, length);
}

/* Returns whether the pool must be told. */
static bool
update_settings(void)
{
	StringInfoData list;
	bool is_news;

	initStringInfo(&list);
	settings_can_move = pgraft_pool_settings_list(&list);
	is_news =
		settings_can_move && (list.len != pools_settings.len || memcmp(list.data, pools_settings.data, list.len) != 0);
	if (is_news)
		remember_settings(list.data, list.len);
	if (is_news || !settings_can_move)
		pgraft_pool_drop_foreign_plans();
	if (!settings_can_move)
		pgraft_pool_note_own_statements();
	pfree(list.data);
	return is_news;
}

static void
report(void)
{
	bool was_kept = is_kept;
	char flags = 0;
	StringInfoData message;

	if (pgraft_pool_settings_have_changed() && update_settings())
		flags |= REPORT_SETTINGS;
	if (pgraft_pool_take_own_statements())
		flags |= REPORT_OWN_STATEMENTS;
	is_kept = pgraft_pool_is_kept(!settings_can_move);
	if (flags == 0 && is_kept == was_kept)
		return;
	initStringInfo(&message);
	appendStringInfoChar(&message, flags | (is_kept ? REPORT_KEPT : 0));
	if (flags & REPORT_SETTINGS)
		appendBinaryStringInfo(&message, pools_settings.data, pools_settings.len);
	original_methods->putmessage(REPORT, message.data, message.len);
	pfree(message.data);
}

/* At the end of the login.  What a login trigger has done by then belongs to all clients. */
static void
begin(void)
{
	static const char greeting[] = PARAMETER "\0" VERSION;
	MemoryContext before = MemoryContextSwitchTo(TopMemoryContext);

	has_begun = true;
	initStringInfo(&pools_settings);
	MemoryContextSwitchTo(before);
	pgraft_pool_settings_begin();
	pgraft_pool_kept_begin();
	pgraft_pool_traces_begin();
	original_methods->putmessage(PqMsg_ParameterStatus, greeting, sizeof greeting);
}

static int
put(char type, const char *bytes, size_t length)
{
	if (is_quiet && type != PqMsg_ErrorResponse)
		return 0;
	if (type == PqMsg_ReadyForQuery && !has_begun)
		begin();
	else if (type == PqMsg_ReadyForQuery && bytes[0] == 'I')
		report();
	else if (type == PqMsg_ParseComplete)
		pgraft_pool_note_parse();
	/* These two can come at any time. */
	if (type != PqMsg_NoticeResponse && type != PqMsg_NotificationResponse)
		is_idle = type == PqMsg_ReadyForQuery && bytes[0] == 'I';
	has_output = true;
	empty_flushes = 0;
	return original_methods->putmessage(type, bytes, length);
}

static void
describe_restore(void *unused)
{
	errcontext("while the pool gave this client's settings to another server connection");
}

/* Returns the start of the list, and moves past the empty name that ends it. */
static const char *
read_list(StringInfo message)
{
	const char *list = message->data + message->cursor;

	while (*pq_getmsgrawstring(message) != '\0')
		pq_getmsgrawstring(message);
	return list;
}

static void
restore_settings(StringInfo message)
{
	ErrorContextCallback context = {.previous = error_context_stack, .callback = describe_restore};
	const char *startup, *session;

	error_context_stack = &context;
	pgraft_pool_start_transaction();
	startup = read_list(message);
	session = read_list(message);
	remember_settings(session, message->data + message->cursor - session - 1);
	pgraft_pool_settings_restore(startup, session);
	pgraft_pool_commit();
	error_context_stack = context.previous;
}

static void
read_new_client(void)
{
	StringInfoData message;
	int flags;

	pq_startmsgread();
	/* A client's last Flush may have counted as the first of the pool's. */
	if (pq_peekbyte() != NEW_CLIENT)
	{
		pq_endmsgread();
		return;
	}
	(void) pq_getbyte();
	initStringInfo(&message);
	if (pq_getmessage(&message, NEW_CLIENT_LIMIT) != 0 || message.len == 0)
		ereport(FATAL, errcode(ERRCODE_PROTOCOL_VIOLATION), errmsg("the pool's message about a new client is broken"));
	empty_flushes = 0;
	flags = pq_getmsgbyte(&message);
	if (flags & NEW_CLIENT_SETTINGS)
		restore_settings(&message);
	pgraft_pool_forget_client(flags & NEW_CLIENT_PLANS);
	pfree(message.data);
}

static int
flush(void)
{
	/* A session that listens also flushes when it is woken in vain, but such a session is kept. */
	if (!has_output && is_idle && !is_kept && !is_quiet && !IsTransactionOrTransactionBlock() && ++empty_flushes >= 2)
		read_new_client();
	has_output = false;
	return original_methods->flush();
}

/* Removes the pool's parameter, which alternates with the others as name and value. */
static bool
take_parameter(Port *port)
{
	for (int i = 0; i + 1 < list_length(port->guc_options); i += 2)
	{
		if (strcmp(list_nth(port->guc_options, i), PARAMETER) != 0 ||
			strcmp(list_nth(port->guc_options, i + 1), VERSION) != 0)
			continue;
		port->guc_options = list_delete_nth_cell(list_delete_nth_cell(port->guc_options, i), i);
		return true;
	}
	return false;
}

static void
check_login(Port *port, int status)
{
	if (previous_authentication_hook)
		previous_authentication_hook(port, status);
	if (status != STATUS_OK || am_walsender || !take_parameter(port))
		return;
	original_methods = PqCommMethods;
	methods = *original_methods;
	methods.putmessage = put;
	methods.flush = flush;
	PqCommMethods = &methods;
}

/* Call it before pgraft_gate_install(), so that the gates see the client's answers, and not our reports. */
void
pgraft_pool_install(void)
{
	previous_authentication_hook = ClientAuthentication_hook;
	ClientAuthentication_hook = check_login;
}
