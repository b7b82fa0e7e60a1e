/*
 * session.c
 *	  Takes a client's settings along to each server connection that it gets (decision 0047).
 *
 * The server reports the settings after they have changed, and the pool only stores and compares those bytes.  A server
 * of a release before 0.5.0 reports nothing, and PgBouncer then sets the few settings that it tracks by itself.
 */
#include "bouncer.h"

/* images/server/pgraft/server/pool_session.c has the same values. */
#define PARAMETER "pgraft_pool.reports"
#define VERSION	  "1"

#define REPORT_KEPT			  1
#define REPORT_SETTINGS		  2
#define REPORT_OWN_STATEMENTS 4

#define NEW_CLIENT			'h'
#define NEW_CLIENT_SETTINGS 1
#define NEW_CLIENT_PLANS	2

/* Names and values, each with a closing zero byte.  A client and the connections that it has used share one list. */
typedef struct Settings
{
	unsigned users;
	size_t length;
	char bytes[];
} Settings;

static Settings *
settings_of(const void *bytes, size_t length)
{
	Settings *settings = must_allocate(sizeof(Settings) + length + 2);

	settings->length = length;
	memcpy(settings->bytes, bytes, length);
	return settings;
}

static void
assign(Settings **place, Settings *settings)
{
	if (settings != NULL)
		settings->users++;
	if (*place != NULL && --(*place)->users == 0)
		free(*place);
	*place = settings;
}

static bool
are_equal(const Settings *one, const Settings *other)
{
	return one == other || (one != NULL && other != NULL && one->length == other->length &&
							memcmp(one->bytes, other->bytes, one->length) == 0);
}

static const char *
after_setting(const char *name)
{
	const char *value = name + strlen(name) + 1;

	return value + strlen(value) + 1;
}

/* Many applications give each connection a name of its own, and that name has no effect on a statement. */
static const char *
skip_name(const char *setting)
{
	return strcmp(setting, "application_name") == 0 ? after_setting(setting) : setting;
}

static bool
read_alike(const Settings *one, const Settings *other)
{
	const char *left, *right;

	if (one == NULL || other == NULL)
		return false;
	for (left = skip_name(one->bytes), right = skip_name(other->bytes); *left != '\0' && *right != '\0';
		 left = skip_name(after_setting(left)), right = skip_name(after_setting(right)))
	{
		if (strcmp(left, right) != 0 || strcmp(left + strlen(left) + 1, right + strlen(right) + 1) != 0)
			return false;
	}
	return *left == *right;
}

/* `before`, and then the values that PgBouncer tracks for the client. */
static Settings *
with_tracked(PgSocket *client, const Settings *before)
{
	PktBuf *list = pktbuf_temp();

	if (before != NULL)
		pktbuf_put_bytes(list, before->bytes, before->length);
	varcache_apply_startup(list, client);
	if (list->failed)
		die("out of memory");
	return settings_of(list->buf, list->write_pos);
}

/* The password lookup is read by PgBouncer's own code, which knows no reports. */
void
session_ask_for_reports(PgSocket *server, PktBuf *startup)
{
	const PgCredentials *lookup = server->pool->db->auth_user_credentials;

	if (server->replication || (lookup != NULL && strcmp(lookup->name, server->pool->user_credentials->name) == 0))
		return;
	pktbuf_put_string(startup, PARAMETER);
	pktbuf_put_string(startup, VERSION);
}

/* Whether this parameter of a server's login is the promise of reports.  The clients do not get it. */
bool
session_takes_parameter(PgSocket *server, const char *name)
{
	if (strcmp(name, PARAMETER) != 0)
		return false;
	server_part(server)->reports = true;
	return true;
}

static void
send_new_client(PgSocket *client, uint8_t flags, const Settings *startup, const Settings *session)
{
	bool has_settings = flags & NEW_CLIENT_SETTINGS;

	stream_write_header(client, PqMsg_Flush, 0);
	stream_write_header(client, PqMsg_Flush, 0);
	stream_write_header(client, NEW_CLIENT, 1 + (has_settings ? startup->length + 1 + session->length + 1 : 0));
	stream_write(client, &flags, 1);
	if (!has_settings)
		return;
	stream_write(client, startup->bytes, startup->length + 1);
	stream_write(client, session->bytes, session->length + 1);
}

/* The message gets no answer.  If the server cannot make the settings, it ends the session and runs nothing more. */
static void
hand_over(PgSocket *client)
{
	const ClientExchange *own = client_part(client);
	ServerExchange *there = server_part(client->link);
	Settings *session = own->has_unreported_settings ? with_tracked(client, own->session) : own->session;
	uint8_t flags = 0;

	if (!are_equal(own->startup, there->startup) || !are_equal(session, there->session))
		flags |= NEW_CLIENT_SETTINGS;
	if (there->has_changed_settings ||
		(flags != 0 && (!read_alike(own->startup, there->startup) || !read_alike(session, there->session))))
		flags |= NEW_CLIENT_PLANS;
	if ((flags & NEW_CLIENT_PLANS) || there->has_own_statements || own->needs_own_statements)
		there->stale_until = request_last_number();
	there->has_changed_settings = there->has_own_statements = false;
	send_new_client(client, flags, own->startup, session);
	assign(&there->startup, own->startup);
	assign(&there->session, session);
}

/* Ahead of each request.  It acts only at the first one after the client has got the connection. */
void
session_begin(PgSocket *client)
{
	ClientExchange *own = client_part(client);
	PgSocket *server = client->link;

	if (own->startup == NULL)
	{
		assign(&own->startup, with_tracked(client, NULL));
		assign(&own->session, settings_of("", 0));
	}
	/* A client that has been elsewhere must not find its earlier currval() either. */
	if (server_part(server)->reports &&
		(own->last_server != server->id || server_part(server)->last_client != client->id))
		hand_over(client);
	own->last_server = server->id;
	server_part(server)->last_client = client->id;
}

/* A server has told the client a new value of a setting. */
void
session_note_parameter(PgSocket *server, const char *name, const char *value)
{
	varcache_set(&server->vars, name, value);
	if (varcache_set(&server->link->vars, name, value) && !server_part(server)->reports)
		client_part(server->link)->has_unreported_settings = true;
}

Verdict
session_handle_report(PgSocket *server, const Message *message)
{
	ClientExchange *own = client_part(server->link);
	ServerExchange *there = server_part(server);
	const uint8_t *body = message->head + NEW_HEADER_LEN;

	if (!there->reports || message->length == NEW_HEADER_LEN)
		return VERDICT_INVALID;
	if (*body & REPORT_SETTINGS)
	{
		assign(&own->session, settings_of(body + 1, message->length - NEW_HEADER_LEN - 1));
		own->has_unreported_settings = false;
		there->has_changed_settings |= !read_alike(own->session, there->session);
		assign(&there->session, own->session);
	}
	if (*body & REPORT_OWN_STATEMENTS)
		there->has_own_statements = own->needs_own_statements = true;
	kept_set(server, *body & REPORT_KEPT);
	return VERDICT_DROP;
}

void
session_free(PgSocket *socket)
{
	assign(&client_part(socket)->startup, NULL);
	assign(&client_part(socket)->session, NULL);
	assign(&server_part(socket)->startup, NULL);
	assign(&server_part(socket)->session, NULL);
}
