/*
 * connections.c
 *	  The life of a connection: which server it gets, and when it ends.  See relay.h.
 *
 * Each state has a queue, oldest first, so that no event of a session makes us look at all the others.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "connection.h"

#define RETRY_MS   20
#define WATCH_MS   500
#define CONNECT_MS 2000
#define LINGER_MS  5000
/* For the first packet: PostgreSQL's authentication_timeout, or much less while other clients wait for a place. */
#define STARTUP_MS		   60000
#define CROWDED_STARTUP_MS 1000

static TAILQ_HEAD(, Connection) queues[N_STATES];
static unsigned long awaited_drain; /* 0: none */
static bool dismisses;				/* see set_dismissal() */
static uv_timer_t retry;
static uv_timer_t watch;

static void retry_waiting(uv_timer_t *timer);

static void
enter(Connection *connection, State state)
{
	TAILQ_REMOVE(&queues[connection->state], connection, link);
	TAILQ_INSERT_TAIL(&queues[state], connection, link);
	connection->state = state;
	connection->since = uv_now(uv_default_loop());
	if ((state == WAITING || state == CONNECTING) && !uv_is_active((uv_handle_t *) &retry))
		uv_timer_start(&retry, retry_waiting, RETRY_MS, RETRY_MS);
}

/* `end` must take the connection out of its state. */
static void
expire(State state, uint64_t limit_ms, void (*end)(Connection *))
{
	Connection *oldest;

	while ((oldest = TAILQ_FIRST(&queues[state])) != NULL && uv_now(uv_default_loop()) - oldest->since > limit_ms)
		end(oldest);
}

/* --- draining --- */

/*
 * A replication connection never returns to the pool, so nobody waits for it.  It ends with its server.  A cancel request
 * on its way to a peer concerns no session of this pool.
 */
static bool
is_pooled(const Connection *connection)
{
	return !is_peer(connection->server) && !startup_is_lookup(&connection->request) &&
		   !startup_is_replication(&connection->request);
}

/* Never blocks: the reader may be gone. */
void
report_backends(const Server *server, const char *pipe)
{
	int answer = open(pipe, O_WRONLY | O_NONBLOCK);
	Connection *connection;

	if (answer < 0)
		return;
	TAILQ_FOREACH(connection, &queues[OPEN], link)
	{
		if (connection->server == server && is_pooled(connection) && startup_process(&connection->reply) != 0)
			dprintf(answer, "%zu ", startup_process(&connection->reply));
	}
	dprintf(answer, "\n");
	close(answer);
}

/* A kept connection whose client may stay can last for ever, so no drain waits for it. */
static bool
is_awaited(const Connection *connection)
{
	if (connection->kept)
		return connection->dismissed;
	return (connection->outdated || !is_target(connection->server)) && is_pooled(connection);
}

static bool
has_client_off_target(State state)
{
	Connection *connection;

	TAILQ_FOREACH(connection, &queues[state], link)
	{
		if (is_awaited(connection))
			return true;
	}
	return false;
}

static void
check_drained(void)
{
	if (awaited_drain == 0 || has_client_off_target(CONNECTING) || has_client_off_target(OPEN))
		return;
	printf("drained %lu\n", awaited_drain);
	fflush(stdout);
	awaited_drain = 0;
}

void
report_when_drained(unsigned long number)
{
	awaited_drain = number;
	check_drained();
}

void
outdate_connections(void)
{
	Connection *connection;

	TAILQ_FOREACH(connection, &queues[OPEN], link)
	{
		connection->outdated = true;
		if (connection->kept)
			order_bouncer("outdated", startup_key(&connection->reply));
	}
}

/* --- kept connections --- */

static void
update_dismissal(Connection *connection)
{
	bool dismissed = connection->kept && dismisses && !is_target(connection->server);

	if (dismissed != connection->dismissed)
		order_bouncer(dismissed ? "leave" : "stay", startup_key(&connection->reply));
	connection->dismissed = dismissed;
}

void
set_kept(uint64_t key, bool kept)
{
	Connection *connection;

	TAILQ_FOREACH(connection, &queues[OPEN], link)
	{
		if (startup_key(&connection->reply) == key)
			break;
	}
	if (connection == NULL)
		return;
	connection->kept = kept;
	if (kept && connection->outdated)
		order_bouncer("outdated", key);
	update_dismissal(connection);
	check_drained();
}

void
set_dismissal(bool on)
{
	Connection *connection;

	dismisses = on;
	TAILQ_FOREACH(connection, &queues[OPEN], link)
	{
		update_dismissal(connection);
	}
}

/* --- closing --- */

static void
wait_again(Connection *connection)
{
	if (!startup_is_complete(&connection->request))
		enter(connection, STARTING);
	else if (is_target(connection->server))
		enter(connection, WAITING);
	else
		route_connection(connection);
}

static void
end_closed(uv_handle_t *handle)
{
	Connection *connection = ((End *) handle->data)->connection;

	if (handle == &connection->postgres.u.handle)
	{
		tls_end(connection->tls);
		connection->tls = NULL;
	}
	if (--connection->handles == 0)
	{
		TAILQ_REMOVE(&queues[CLOSING], connection, link);
		startup_clear(&connection->request);
		startup_clear(&connection->reply);
		free(connection);
		release_place();
	}
	else if (connection->state == LEAVING)
		wait_again(connection);
	check_drained();
}

static void
disconnect(Connection *connection, State next)
{
	if (connection->state == CONNECTING || connection->state == OPEN)
		uv_close(&connection->postgres.u.handle, end_closed);
	enter(connection, next);
}

void
close_connection(Connection *connection)
{
	if (connection->state == CLOSING)
		return;
	disconnect(connection, CLOSING);
	uv_close(&connection->client.u.handle, end_closed);
}

/* Closing a socket with unread input would reset it, and drop what is not sent yet. */
void
finish_connection(Connection *connection)
{
	disconnect(connection, LINGERING);
	if (connection->client_ended || uv_shutdown(&connection->client.shutdown, &connection->client.u.stream, NULL) != 0)
		close_connection(connection);
}

/* --- losing a server --- */

bool
retry_connection(Connection *connection)
{
	if (connection->settled || connection->client_ended || startup_is_cancel(&connection->request) ||
		(connection->state == OPEN && !startup_is_repeatable(&connection->request)))
		return false;
	disconnect(connection, LEAVING);
	return true;
}

void
server_failed(Connection *connection)
{
	if (!retry_connection(connection))
		close_connection(connection);
}

void
cut_connections(const Server *server)
{
	forget_primary(server);
	for (State state = CONNECTING; state <= OPEN; state++)
	{
		for (Connection *connection = TAILQ_FIRST(&queues[state]), *next; connection != NULL; connection = next)
		{
			next = TAILQ_NEXT(connection, link);
			if (connection->server == server)
				server_failed(connection);
		}
	}
}

void
cut_refused_clients(void)
{
	for (State state = WAITING; state <= LEAVING; state++)
	{
		for (Connection *connection = TAILQ_FIRST(&queues[state]), *next; connection != NULL; connection = next)
		{
			next = TAILQ_NEXT(connection, link);
			if (!is_admitted(&connection->client.u.tcp))
				close_connection(connection);
		}
	}
}

/* PgBouncer logs in one connection at a time, so one that waits for a frozen server would stop its whole pool. */
void
leave_other_servers(void)
{
	for (State state = CONNECTING; state <= OPEN; state++)
	{
		for (Connection *connection = TAILQ_FIRST(&queues[state]), *next; connection != NULL; connection = next)
		{
			next = TAILQ_NEXT(connection, link);
			if (!is_target(connection->server) && !retry_connection(connection) &&
				startup_is_lookup(&connection->request))
				close_connection(connection);
		}
	}
}

void
close_plain_lookups(void)
{
	for (Connection *connection = TAILQ_FIRST(&queues[OPEN]), *next; connection != NULL; connection = next)
	{
		next = TAILQ_NEXT(connection, link);
		if (connection->tls == NULL && startup_is_lookup(&connection->request))
			server_failed(connection);
	}
}

static void
fail_unreachable(void)
{
	for (Connection *connection = TAILQ_FIRST(&queues[OPEN]), *next; connection != NULL; connection = next)
	{
		next = TAILQ_NEXT(connection, link);
		if (serves_pool && is_unreachable(&connection->postgres.u.tcp))
			server_failed(connection);
		else if (!serves_pool && is_dead_client(&connection->client.u.tcp))
			close_connection(connection);
	}
}

/* --- connecting --- */

void
open_connection(Connection *connection)
{
	enter(connection, OPEN);
	start_copying(connection);
}

static void
connected(uv_connect_t *connect, int status)
{
	Connection *connection = connect->data;

	if (connection->state != CONNECTING)
		return;
	if (status != 0)
	{
		forget_address(connection->server);
		server_failed(connection);
		return;
	}
	if (tls_is_on())
		start_handshake(connection);
	else
		open_connection(connection);
}

static void
connect_to(Connection *connection, Server *server)
{
	uv_tcp_t *tcp = &connection->postgres.u.tcp;

	enter(connection, CONNECTING);
	connection->server = server;
	connection->connect.data = connection;
	connection->handles++;
	uv_tcp_init(uv_default_loop(), tcp);
	tcp->data = &connection->postgres;
	uv_tcp_nodelay(tcp, 1);
	if (uv_tcp_connect(&connection->connect, tcp, server_address(server), connected) != 0)
		server_failed(connection);
	else if (serves_pool)
		enable_quick_keepalive(tcp);
	else
		enable_patient_keepalive(tcp);
}

bool
serve_first_waiting(void)
{
	Connection *first = TAILQ_FIRST(&queues[WAITING]);
	Server *server = first == NULL ? NULL : next_server();

	if (server != NULL)
		connect_to(first, server);
	return server != NULL;
}

void
serve_waiting(void)
{
	while (serve_first_waiting())
		continue;
}

/* One at a time: each attempt costs a starting server a process.  The first answer brings all the others. */
static void
retry_waiting(uv_timer_t *timer)
{
	expire(CONNECTING, CONNECT_MS, server_failed);
	serve_first_waiting();
	if (TAILQ_EMPTY(&queues[WAITING]) && TAILQ_EMPTY(&queues[CONNECTING]))
		uv_timer_stop(timer);
}

/*
 * Behind a load balancer, the session may belong to another machine's pooler.  All session addresses have their sessions
 * on one server, even while they have no target.  A pool may have sessions on several.
 */
static Server *
server_to_cancel_on(const Startup *request)
{
	Connection *session;

	if (!serves_pool)
		return known_primary();
	TAILQ_FOREACH(session, &queues[OPEN], link)
	{
		if (startup_cancels(request, &session->reply))
			return session->server;
	}
	return find_peer(startup_peer(request));
}

void
route_connection(Connection *connection)
{
	bool cancels = startup_is_cancel(&connection->request);
	Server *server = cancels ? server_to_cancel_on(&connection->request) : next_server();

	if (server != NULL)
		connect_to(connection, server);
	else if (cancels)
		close_connection(connection);
	else
		enter(connection, WAITING);
}

/* --- beginning --- */

bool
accept_connection(uv_stream_t *listener)
{
	Connection *connection = calloc(1, sizeof *connection);
	End *client;

	if (connection == NULL)
		return false;
	client = &connection->client;
	client->connection = connection->postgres.connection = connection;
	client->other = &connection->postgres;
	connection->postgres.other = client;
	connection->since = uv_now(uv_default_loop());
	connection->handles = 1;
	TAILQ_INSERT_TAIL(&queues[STARTING], connection, link);
	if (serves_pool)
		uv_pipe_init(uv_default_loop(), &client->u.pipe, 0);
	else
		uv_tcp_init(uv_default_loop(), &client->u.tcp);
	client->u.handle.data = client;
	if (uv_accept(listener, &client->u.stream) != 0)
		close_connection(connection);
	else
		start_reading(client);
	return true;
}

static void
watch_connections(uv_timer_t *unused)
{
	(void) unused;
	accept_deferred();
	expire(STARTING, is_crowded() ? CROWDED_STARTUP_MS : STARTUP_MS, close_connection);
	expire(LINGERING, LINGER_MS, close_connection);
	fail_unreachable();
}

void
connections_begin(void)
{
	for (State state = 0; state < N_STATES; state++)
		TAILQ_INIT(&queues[state]);
	uv_timer_init(uv_default_loop(), &retry);
	uv_timer_init(uv_default_loop(), &watch);
	uv_timer_start(&watch, watch_connections, WATCH_MS, WATCH_MS);
}
