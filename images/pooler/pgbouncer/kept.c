/*
 * kept.c
 *	  The server connections that stay with their client between transactions, because the client has state there.
 *
 * Only pgraft-relay knows to which server a connection leads, and when that server is to lose its clients.  So it is told
 * which connections are kept, and gives the orders about them.  docs/internals/interfaces.md has the lines of both pipes.
 */
#include "bouncer.h"

#include <usual/safeio.h>

#define KEY_DIGITS (2 * BACKENDKEY_LEN)

static LIST(kept_servers);
static int relay_pipe = -1;
static struct event orders_event;

static const char *
key_of(const PgSocket *server)
{
	static char digits[KEY_DIGITS + 1];

	for (int i = 0; i < BACKENDKEY_LEN; i++)
		sprintf(digits + 2 * i, "%02x", server->cancel_key[i]);
	return digits;
}

static PgSocket *
kept_server_at(struct List *item)
{
	return container_of(item, PgSocket, exchange.server.kept_node);
}

static PgSocket *
find_in(struct StatList *servers, const char *key)
{
	struct List *item;

	statlist_for_each(item, servers)
	{
		if (strcmp(key_of(container_of(item, PgSocket, head)), key) == 0)
			return container_of(item, PgSocket, head);
	}
	return NULL;
}

/* An order can arrive after its connection has become a shared one again. */
static PgSocket *
find_by_key(const char *key)
{
	PgSocket *server = NULL;
	struct List *item;

	statlist_for_each(item, &pool_list)
	{
		PgPool *pool = container_of(item, PgPool, head);

		if ((server = find_in(&pool->active_server_list, key)) != NULL ||
			(server = find_in(&pool->idle_server_list, key)) != NULL ||
			(server = find_in(&pool->being_canceled_server_list, key)) != NULL)
			break;
	}
	return server;
}

static void
obey(char *line)
{
	char *key = strchr(line, ' ');
	PgSocket *server = key == NULL ? NULL : find_by_key(key + 1);

	if (server == NULL)
		return;
	*key = '\0';
	if (strcmp(line, "outdated") == 0)
		server->close_needed = true;
	else if (server_part(server)->is_kept)
	{
		server_part(server)->must_leave = strcmp(line, "leave") == 0;
		exchange_settle(server);
	}
}

static void
read_orders(evutil_socket_t pipe, short events, void *unused)
{
	static char buffer[4096];
	static size_t filled;
	ssize_t count = read(pipe, buffer + filled, sizeof(buffer) - filled);
	char *line = buffer;
	char *end;

	if (count <= 0)
		return;
	filled += count;
	for (; (end = memchr(line, '\n', buffer + filled - line)) != NULL; line = end + 1)
	{
		*end = '\0';
		obey(line);
	}
	filled -= line - buffer;
	memmove(buffer, line, filled);
}

static int
open_pipe(const char *variable, int flags)
{
	const char *path = getenv(variable);
	int pipe = path == NULL ? -1 : open(path, O_RDWR | O_CLOEXEC | flags);

	if (pipe < 0)
		die("cannot open the pipe that %s names; pgraft-pooler sets that variable", variable);
	return pipe;
}

/* The write may block, because a lost line would make a switchover wait for this connection. */
static void
tell_relay(const char *word, const PgSocket *server)
{
	char line[sizeof("shared \n") + KEY_DIGITS];
	int length = snprintf(line, sizeof(line), "%s %s\n", word, key_of(server));

	if (relay_pipe < 0)
	{
		relay_pipe = open_pipe("PGRAFT_RELAY_PIPE", 0);
		event_assign(&orders_event, pgb_event_base, open_pipe("PGRAFT_BOUNCER_PIPE", O_NONBLOCK), EV_READ | EV_PERSIST,
					 read_orders, NULL);
		if (event_add(&orders_event, NULL) < 0)
			die("cannot wait for the orders of pgraft-relay");
	}
	if (safe_write(relay_pipe, line, length) != length)
		die("cannot write to pgraft-relay: %s", strerror(errno));
}

void
kept_set(PgSocket *server, bool is_kept)
{
	ServerExchange *own = server_part(server);

	if (own->is_kept == is_kept)
		return;
	if (is_kept)
	{
		own->is_kept = true;
		server->pool->kept_count++;
		list_init(&own->kept_node);
		list_append(&kept_servers, &own->kept_node);
	}
	else
		kept_forget(server);
	tell_relay(is_kept ? "kept" : "shared", server);
}

void
kept_forget(PgSocket *server)
{
	ServerExchange *own = server_part(server);

	if (!own->is_kept)
		return;
	own->is_kept = own->must_leave = false;
	server->pool->kept_count--;
	list_del(&own->kept_node);
}

/* For a kept connection whose client is between two transactions. */
void
kept_dismiss_if_due(PgSocket *server)
{
	if (server_part(server)->must_leave || cf_shutdown != SHUTDOWN_NONE)
		disconnect_client_sqlstate(server->link, true, "57P01",
								   "terminating connection because the pool is leaving its server, and the session has "
								   "state there that cannot move; connect again");
}

/* PgBouncer ends only when no server connection has a client. */
void
kept_follow_shutdown(void)
{
	struct List *item, *next;

	if (cf_shutdown == SHUTDOWN_NONE)
		return;
	list_for_each_safe(item, &kept_servers, next)
	{
		exchange_settle(kept_server_at(item));
	}
}
