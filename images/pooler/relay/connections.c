/*
 * connections.c
 *	  See relay.h.  Bytes are copied both ways.  Reading from one end pauses while the other cannot take more.
 */
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>

#include "relay.h"

#define BUFFER_SIZE (32 * 1024)
#define RETRY_MS	20
#define CONNECT_MS	2000
#define LIVENESS_MS 500

typedef enum State
{
	STARTING,	/* reads PgBouncer's first message, which decides where the connection goes */
	WAITING,	/* for a server */
	CONNECTING, /* to a server, or disconnecting from it to wait again */
	OPEN,
	CLOSING
} State;

struct Connection;

typedef struct End
{
	union
	{
		uv_handle_t handle;
		uv_stream_t stream;
		uv_pipe_t pipe;
		uv_tcp_t tcp;
	} u;
	struct Connection *connection;
	struct End *other;
	char buffer[BUFFER_SIZE]; /* read from this end, not yet written to the other */
	uv_write_t write;		  /* to this end */
	bool writing;
	bool ended; /* end of file was read */
} End;

typedef struct Connection
{
	struct Connection *next;
	State state;
	uint64_t since; /* start of the connection attempt */
	Server *server;
	End bouncer;
	End postgres;
	bool has_postgres; /* its handle is initialized */
	int closing;	   /* handles still to be closed */
	uv_connect_t connect;

	Startup request; /* sent again to another server if this one fails before it replies */
	Startup reply;
} Connection;

static Connection *connections;
static unsigned long awaited_drain; /* 0: none */
static uv_timer_t retry;
static uv_timer_t liveness;

static void retry_waiting(uv_timer_t *timer);
static void check_liveness(uv_timer_t *timer);
static void route(Connection *connection);
static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *text);

void
connections_begin(void)
{
	uv_timer_init(uv_default_loop(), &retry);
	uv_timer_init(uv_default_loop(), &liveness);
	uv_timer_start(&liveness, check_liveness, LIVENESS_MS, LIVENESS_MS);
}

static void
retry_soon(void)
{
	if (!uv_is_active((uv_handle_t *) &retry))
		uv_timer_start(&retry, retry_waiting, RETRY_MS, RETRY_MS);
}

/* --- closing --- */

static void
check_drained(void)
{
	if (awaited_drain == 0)
		return;
	for (Connection *connection = connections; connection != NULL; connection = connection->next)
	{
		if (connection->has_postgres && !is_target(connection->server) && !startup_is_lookup(&connection->request))
			return;
	}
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

static void
forget(Connection *connection)
{
	Connection **place = &connections;

	while (*place != connection)
		place = &(*place)->next;
	*place = connection->next;
	free(connection);
	check_drained();
}

static void
end_closed(uv_handle_t *handle)
{
	Connection *connection = ((End *) handle->data)->connection;

	if (--connection->closing == 0)
		forget(connection);
}

static void
close_connection(Connection *connection)
{
	if (connection->state == CLOSING)
		return;
	connection->state = CLOSING;
	connection->closing = connection->has_postgres ? 2 : 1;
	uv_close(&connection->bouncer.u.handle, end_closed);
	if (connection->has_postgres && !uv_is_closing(&connection->postgres.u.handle))
		uv_close(&connection->postgres.u.handle, end_closed);
}

/* --- losing a server --- */

static void
server_left(uv_handle_t *handle)
{
	Connection *connection = ((End *) handle->data)->connection;

	connection->has_postgres = false;
	if (connection->state == CLOSING)
	{
		end_closed(handle);
		return;
	}
	connection->state = WAITING;
	retry_soon();
	check_drained();
}

/* A login without a reply waits for the next server.  A session, or a request to cancel one, ends with its server. */
static void
server_failed(Connection *connection)
{
	if (connection->reply.size > 0 || startup_is_cancel(&connection->request))
	{
		close_connection(connection);
		return;
	}
	if (uv_is_closing(&connection->postgres.u.handle))
		return;
	connection->state = CONNECTING;
	uv_read_stop(&connection->bouncer.u.stream);
	uv_close(&connection->postgres.u.handle, server_left);
}

/* --- copying --- */

static void
provide_buffer(uv_handle_t *handle, size_t unused, uv_buf_t *buffer)
{
	End *end = handle->data;

	(void) unused;
	*buffer = uv_buf_init(end->buffer, sizeof end->buffer);
}

static void
start_reading(End *end)
{
	uv_read_start(&end->u.stream, provide_buffer, on_read);
}

static void
written(uv_write_t *write, int status)
{
	End *to = write->data;

	to->writing = false;
	if (to->connection->state != OPEN)
		return;
	if (status != 0 || to->other->ended)
		close_connection(to->connection);
	else
		start_reading(to->other);
}

static void
forward(End *to, uv_buf_t text)
{
	int done = uv_try_write(&to->u.stream, &text, 1);

	if (done == (int) text.len)
		return;
	if (done < 0 && done != UV_EAGAIN)
	{
		server_failed(to->connection);
		return;
	}
	if (done > 0)
		text = uv_buf_init(text.base + done, (unsigned int) text.len - (unsigned int) done);
	uv_read_stop(&to->other->u.stream);
	to->writing = true;
	to->write.data = to;
	if (uv_write(&to->write, &to->u.stream, &text, 1, written) != 0)
		close_connection(to->connection);
}

static void
read_request(Connection *connection, const char *text, ssize_t size)
{
	if (size < 0 || !startup_append(&connection->request, text, (size_t) size))
		close_connection(connection);
	else if (startup_is_complete(&connection->request))
		route(connection);
}

static void
on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *text)
{
	End *end = stream->data;
	Connection *connection = end->connection;

	if (size != 0 && connection->state == STARTING)
	{
		read_request(connection, text->base, size);
		return;
	}
	if (size == 0 || connection->state != OPEN)
		return;
	if (end == &connection->postgres && connection->reply.size == 0 &&
		(size < 0 || startup_is_unavailable(text->base, (size_t) size)))
		server_failed(connection);
	else if (size > 0)
	{
		if (end == &connection->postgres)
			startup_append(&connection->reply, text->base, (size_t) size);
		forward(end->other, uv_buf_init(text->base, (unsigned int) size));
	}
	else
	{
		end->ended = true;
		if (!end->other->writing)
			close_connection(connection);
	}
}

/* --- connecting --- */

static void
connected(uv_connect_t *connect, int status)
{
	Connection *connection = connect->data;

	if (connection->state != CONNECTING || uv_is_closing(&connection->postgres.u.handle))
		return;
	if (status != 0)
	{
		forget_address(connection->server);
		server_failed(connection);
		return;
	}
	connection->state = OPEN;
	start_reading(&connection->postgres);
	start_reading(&connection->bouncer);
	forward(&connection->postgres, uv_buf_init(connection->request.bytes, (unsigned int) connection->request.size));
}

static void
connect_to(Connection *connection, Server *server)
{
	const struct sockaddr *address = server_address(server);
	uv_tcp_t *tcp = &connection->postgres.u.tcp;

	connection->state = CONNECTING;
	connection->since = uv_now(uv_default_loop());
	connection->server = server;
	connection->connect.data = connection;
	uv_tcp_init_ex(uv_default_loop(), tcp, address->sa_family);
	tcp->data = &connection->postgres;
	connection->has_postgres = true;
	uv_tcp_nodelay(tcp, 1);
	enable_keepalive(tcp);
	if (uv_tcp_connect(&connection->connect, tcp, address, connected) != 0)
		server_failed(connection);
}

void
serve_waiting(void)
{
	for (Connection *connection = connections; connection != NULL; connection = connection->next)
	{
		Server *server;

		if (connection->state != WAITING)
			continue;
		server = next_server();
		if (server == NULL)
			return;
		connect_to(connection, server);
	}
}

static void
retry_waiting(uv_timer_t *timer)
{
	bool all_open = true;

	for (Connection *connection = connections; connection != NULL; connection = connection->next)
	{
		if (connection->state == CONNECTING && uv_now(timer->loop) - connection->since > CONNECT_MS)
			server_failed(connection);
		if (connection->state == CONNECTING || connection->state == WAITING)
			all_open = false;
	}
	if (all_open)
		uv_timer_stop(timer);
	else
		serve_waiting();
}

static void
route(Connection *connection)
{
	uv_read_stop(&connection->bouncer.u.stream);
	retry_soon();
	if (!startup_is_cancel(&connection->request))
	{
		connection->state = WAITING;
		serve_waiting();
		return;
	}
	for (Connection *session = connections; session != NULL; session = session->next)
	{
		if (startup_cancels(&connection->request, &session->reply))
		{
			connect_to(connection, session->server);
			return;
		}
	}
	close_connection(connection);
}

static void
check_liveness(uv_timer_t *unused)
{
	(void) unused;
	for (Connection *connection = connections; connection != NULL; connection = connection->next)
	{
		if (connection->state == OPEN && is_unreachable(&connection->postgres.u.tcp))
			server_failed(connection);
	}
}

void
accept_connection(uv_stream_t *listener, int status)
{
	Connection *connection;

	if (status != 0)
		return;
	connection = calloc(1, sizeof *connection);
	if (connection == NULL)
		fail("take a connection", "out of memory");
	connection->bouncer.connection = connection->postgres.connection = connection;
	connection->bouncer.other = &connection->postgres;
	connection->postgres.other = &connection->bouncer;
	uv_pipe_init(uv_default_loop(), &connection->bouncer.u.pipe, 0);
	connection->bouncer.u.handle.data = &connection->bouncer;
	connection->next = connections;
	connections = connection;
	if (uv_accept(listener, &connection->bouncer.u.stream) != 0)
	{
		close_connection(connection);
		return;
	}
	start_reading(&connection->bouncer);
}

void
cut_connections(const Server *server)
{
	for (Connection *connection = connections; connection != NULL; connection = connection->next)
	{
		if (connection->server == server && (connection->state == CONNECTING || connection->state == OPEN))
			server_failed(connection);
	}
}
