/*
 * http.c
 *	  The HTTP server behind health.h.
 *
 * A connection alternates between reading a request and writing the response, or it streams role events until it
 * closes. Its libuv close callback frees it.
 */
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "net/clock.h"
#include "net/health/health_private.h"
#include "net/health/page_text.h"

#define MAX_CONNECTIONS 64
#define LISTEN_BACKLOG	64

/* Half of the connections, so that streams cannot lock out health checks. */
#define MAX_STREAMS 32

/* The time a client has to send a complete request, or to read the response. */
#define CLIENT_TIMEOUT_MS 10000
#define KEEPALIVE_MS	  1000
#define KEEPALIVE		  ": \n\n"
#define BODY_SIZE		  (48 * 1024)
#define HEAD_SIZE		  1024
#define MAX_STREAM_QUEUE  4096

/* Rate limit, so that busy clients cannot starve Raft of CPU. Excess requests wait for the next window. */
#define RESPONSES_PER_WINDOW 20
#define WINDOW_MS			 10

/* Lingering close: drain input after the last response. Closing with unread input could discard that response. */
#define LINGER_MS	 1000
#define LINGER_BYTES (64 * 1024)

typedef enum Stage
{
	READING = 0,
	RESPONDING,
	STREAMING,
	LINGERING
} Stage;

typedef struct HttpConnection
{
	uv_tcp_t tcp;
	struct HttpConnection *next;
	Stage stage;
	bool close_after; /* close after the current response */
	bool throttled;	  /* its request is waiting for the rate limit */
	int64_t since_ms;
	size_t discarded;
	size_t used;
	size_t seen; /* bytes already scanned for the end of the request */
	uv_shutdown_t shutdown;
	char bytes[PGRAFT_HTTP_REQUEST_SIZE];
} HttpConnection;

typedef struct Output
{
	uv_write_t write;
	char bytes[];
} Output;

static uv_tcp_t listener;
static uv_timer_t sweeper;
static uv_timer_t window_timer;
static int64_t window_start_ms;
static int n_responses; /* in this window */
static HttpConnection *connections;
static int n_connections;

static void
http_closed(uv_handle_t *handle)
{
	free(handle->data);
}

static void
http_close(HttpConnection *c)
{
	if (uv_is_closing((uv_handle_t *) &c->tcp))
		return;
	for (HttpConnection **at = &connections; *at != NULL; at = &(*at)->next)
	{
		if (*at != c)
			continue;
		*at = c->next;
		n_connections--;
		break;
	}
	uv_close((uv_handle_t *) &c->tcp, http_closed);
}

static void
move_to(HttpConnection *c, Stage stage)
{
	c->stage = stage;
	c->since_ms = pgraft_now_ms();
}

/* ---- responses ---- */

static void serve(HttpConnection *c);
static void http_read(uv_stream_t *stream, ssize_t nread, const uv_buf_t *buf);

static void
alloc_buffer(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
	HttpConnection *c = handle->data;
	const size_t used = c->stage == READING ? c->used : 0;

	*buf = uv_buf_init(c->bytes + used, (unsigned) (sizeof c->bytes - used));
}

static void
linger(HttpConnection *c)
{
	move_to(c, LINGERING);
	if (uv_shutdown(&c->shutdown, (uv_stream_t *) &c->tcp, NULL) != 0 ||
		uv_read_start((uv_stream_t *) &c->tcp, alloc_buffer, http_read) != 0)
		http_close(c);
}

static void
response_written(HttpConnection *c)
{
	if (c->close_after)
	{
		linger(c);
		return;
	}
	move_to(c, READING);
	if (uv_read_start((uv_stream_t *) &c->tcp, alloc_buffer, http_read) != 0)
		http_close(c);
	else if (c->used > 0)
		serve(c);
}

static void
http_written(uv_write_t *write, int status)
{
	HttpConnection *c = write->handle->data;

	free(write->data);
	if (uv_is_closing((uv_handle_t *) &c->tcp))
		return;
	if (status != 0)
		http_close(c);
	else if (c->stage == RESPONDING)
		response_written(c);
}

static void
http_send(HttpConnection *c, const PgraftText *head, const PgraftText *body)
{
	const size_t body_size = body == NULL ? 0 : body->used;
	Output *output = malloc(sizeof *output + head->used + body_size);
	uv_buf_t buf;

	if (output == NULL)
	{
		http_close(c);
		return;
	}
	memcpy(output->bytes, head->buf, head->used);
	if (body_size > 0)
		memcpy(output->bytes + head->used, body->buf, body_size);
	output->write.data = output;
	buf = uv_buf_init(output->bytes, (unsigned) (head->used + body_size));
	if (uv_write(&output->write, (uv_stream_t *) &c->tcp, &buf, 1, http_written) != 0)
	{
		free(output);
		http_close(c);
	}
}

/* Reading pauses until the response is written. */
static void
send_response(HttpConnection *c, const PgraftText *head, const PgraftText *body, bool keep_alive)
{
	uv_read_stop((uv_stream_t *) &c->tcp);
	c->close_after = !keep_alive;
	move_to(c, RESPONDING);
	http_send(c, head, body);
}

static void
http_refuse(HttpConnection *c, int status)
{
	char bytes[HEAD_SIZE];
	PgraftText head;

	pgraft_text_begin(&head, bytes, sizeof bytes);
	pgraft_http_write_head(&head, status, NULL, 0, false);
	send_response(c, &head, NULL, false);
}

static int
count_streams(void)
{
	int n = 0;

	for (const HttpConnection *c = connections; c != NULL; c = c->next)
		n += c->stage == STREAMING;
	return n;
}

static void
begin_stream(HttpConnection *c, const PgraftText *head, const PgraftText *first)
{
	uv_tcp_nodelay(&c->tcp, 1);
	move_to(c, STREAMING);
	(void) uv_read_start((uv_stream_t *) &c->tcp, alloc_buffer, http_read); /* to detect EOF; may be reading already */
	http_send(c, head, first);
}

/* The page may run only its own inline code, and may contact only its own server. */
static const char page_policy[] =
	"default-src 'none'; connect-src 'self'; style-src '" PAGE_STYLE "'; script-src '" PAGE_SCRIPT
	"'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'";

/*
 * Browsers get page.html at "/", unless the request was refused. The Makefile turns it into a C string. The page
 * fetches /overview and /events, so it costs no more than any other client.
 */
static bool
wants_page(const PgraftHttpRequest *request, const PgraftHttpResponse *answer)
{
	return request->wants_html && answer->type != NULL && pgraft_span_is(request->path, "/");
}

static void
http_respond(HttpConnection *c, const PgraftHttpRequest *request)
{
	static char body_bytes[BODY_SIZE];
	char head_bytes[HEAD_SIZE];
	PgraftText body;
	PgraftText head;
	PgraftHttpResponse answer;
	const bool get = request->method == PGRAFT_HTTP_GET;
	const bool keep_alive = request->keep_alive && request->method != PGRAFT_HTTP_OTHER;

	pgraft_text_begin(&head, head_bytes, sizeof head_bytes);
	pgraft_text_begin(&body, body_bytes, sizeof body_bytes);
	if (pgraft_span_is(request->path, "/metrics"))
		pgraft_health_measure();
	answer = pgraft_health_respond(pgraft_health_now(), request, &body);
	if (answer.streams && get && count_streams() >= MAX_STREAMS)
	{
		http_refuse(c, 503);
		return;
	}
	if (answer.streams && request->method != PGRAFT_HTTP_OPTIONS)
	{
		pgraft_http_write_head(&head, answer.status, answer.type, -1, false);
		if (get)
			begin_stream(c, &head, &body);
		else
			send_response(c, &head, NULL, false);
		return;
	}
	if (request->method == PGRAFT_HTTP_OPTIONS)
	{
		answer.type = NULL;
		pgraft_text_begin(&body, body_bytes, sizeof body_bytes);
	}
	if (wants_page(request, &answer))
	{
		body = (PgraftText){.buf = (char *) page, .size = sizeof page, .used = sizeof page - 1};
		pgraft_http_write_head(&head, answer.status, "text/html; charset=utf-8", (int64_t) body.used, keep_alive);
		pgraft_http_add_header(&head, "Content-Security-Policy", page_policy);
	}
	else
		pgraft_http_write_head(&head, answer.status, answer.type, (int64_t) body.used, keep_alive);
	send_response(c, &head, get ? &body : NULL, keep_alive);
}

/* ---- requests ---- */

/* The list has the newest connections first, so that a new client does not queue behind busy ones. */
static void
begin_window(uv_timer_t *timer)
{
	HttpConnection *next;

	window_start_ms = 0;
	for (HttpConnection *c = connections; c != NULL; c = next)
	{
		next = c->next;
		if (!c->throttled)
			continue;
		c->throttled = false;
		serve(c);
	}
}

static bool
within_rate_limit(void)
{
	const int64_t now = pgraft_now_ms();

	if (now - window_start_ms >= WINDOW_MS)
	{
		window_start_ms = now;
		n_responses = 0;
	}
	return n_responses++ < RESPONSES_PER_WINDOW;
}

static void
throttle(HttpConnection *c)
{
	uv_read_stop((uv_stream_t *) &c->tcp);
	c->throttled = true;
	if (!uv_is_active((const uv_handle_t *) &window_timer))
		uv_timer_start(&window_timer, begin_window, WINDOW_MS, 0);
}

static void
await_rest(HttpConnection *c)
{
	c->seen = c->used;
	if (c->used == sizeof c->bytes)
		http_refuse(c, 431);
}

static void
serve(HttpConnection *c)
{
	PgraftHttpRequest request;
	const PgraftHttpResult result = pgraft_http_read(c->bytes, c->used, c->seen, &request);

	if (result == PGRAFT_HTTP_INCOMPLETE)
		await_rest(c);
	else if (!within_rate_limit())
		throttle(c);
	else if (result == PGRAFT_HTTP_INVALID)
		http_refuse(c, 400);
	else
	{
		http_respond(c, &request);
		c->used -= request.size;
		c->seen = 0;
		memmove(c->bytes, c->bytes + request.size, c->used);
	}
}

static void
discard(HttpConnection *c, size_t size)
{
	c->discarded += size;
	if (c->discarded > LINGER_BYTES)
		http_close(c);
}

static void
http_read(uv_stream_t *stream, ssize_t nread, const uv_buf_t *buf)
{
	HttpConnection *c = stream->data;

	if (nread < 0)
		http_close(c);
	else if (c->stage != READING)
		discard(c, (size_t) nread);
	else if (nread > 0)
	{
		c->used += (size_t) nread;
		serve(c);
	}
}

/* ---- connections ---- */

/* The connection that has been idle or lingering longest; NULL if all are busy. */
static HttpConnection *
oldest_idle(void)
{
	HttpConnection *oldest = NULL;

	for (HttpConnection *c = connections; c != NULL; c = c->next)
		if ((c->stage == READING || c->stage == LINGERING) && (oldest == NULL || c->since_ms <= oldest->since_ms))
			oldest = c;
	return oldest;
}

/* Makes the kernel drop a client that no longer acknowledges data. */
static void
set_user_timeout(HttpConnection *c)
{
	const unsigned timeout_ms = CLIENT_TIMEOUT_MS;
	int fd;

	if (uv_fileno((uv_handle_t *) &c->tcp, &fd) == 0)
		setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof timeout_ms);
}

static void
http_accept(uv_stream_t *from, int status)
{
	HttpConnection *idle = n_connections >= MAX_CONNECTIONS ? oldest_idle() : NULL;
	HttpConnection *c;

	if (status != 0)
		return;
	c = calloc(1, sizeof *c);
	if (c == NULL)
		return;
	if (uv_tcp_init(from->loop, &c->tcp) != 0)
	{
		free(c);
		return;
	}
	c->tcp.data = c;
	c->next = connections;
	connections = c;
	n_connections++;
	move_to(c, READING);
	if (idle != NULL)
		http_close(idle);
	if (uv_accept(from, (uv_stream_t *) &c->tcp) != 0 || n_connections > MAX_CONNECTIONS ||
		uv_read_start((uv_stream_t *) &c->tcp, alloc_buffer, http_read) != 0)
		http_close(c);
	else
		set_user_timeout(c);
}

/* A client that falls behind is disconnected. It gets the current role when it reconnects. */
void
pgraft_http_broadcast(const PgraftText *text)
{
	HttpConnection *next;

	for (HttpConnection *c = connections; c != NULL; c = next)
	{
		next = c->next;
		if (c->stage != STREAMING)
			continue;
		if (uv_stream_get_write_queue_size((uv_stream_t *) &c->tcp) > MAX_STREAM_QUEUE)
			http_close(c);
		else
			http_send(c, text, NULL);
	}
}

static void
http_sweep(uv_timer_t *timer)
{
	static char bytes[] = KEEPALIVE;
	const PgraftText keepalive = {.buf = bytes, .size = sizeof bytes, .used = sizeof bytes - 1};
	const int64_t now = pgraft_now_ms();
	HttpConnection *next;

	for (HttpConnection *c = connections; c != NULL; c = next)
	{
		next = c->next;
		if (c->stage != STREAMING && now - c->since_ms >= (c->stage == LINGERING ? LINGER_MS : CLIENT_TIMEOUT_MS))
			http_close(c);
	}
	pgraft_http_broadcast(&keepalive);
}

bool
pgraft_http_begin(uv_loop_t *loop, const char *host, uint16_t port, const char **why)
{
	struct sockaddr_in address;
	int rc = uv_ip4_addr(host, port, &address);

	if (rc == 0)
		rc = uv_tcp_init(loop, &listener);
	if (rc == 0)
	{
		rc = uv_tcp_bind(&listener, (const struct sockaddr *) &address, 0);
		if (rc == 0)
			rc = uv_listen((uv_stream_t *) &listener, LISTEN_BACKLOG, http_accept);
		if (rc != 0)
			uv_close((uv_handle_t *) &listener, NULL);
	}
	if (rc != 0)
	{
		*why = uv_strerror(rc);
		return false;
	}
	uv_timer_init(loop, &window_timer);
	uv_timer_init(loop, &sweeper);
	uv_timer_start(&sweeper, http_sweep, KEEPALIVE_MS, KEEPALIVE_MS);
	return true;
}

void
pgraft_http_end(void)
{
	uv_close((uv_handle_t *) &listener, NULL);
	uv_close((uv_handle_t *) &sweeper, NULL);
	uv_close((uv_handle_t *) &window_timer, NULL);
	while (connections != NULL)
		http_close(connections);
}
