/*
 * link.h
 *	  Two real transports in one loop, and between them a relay on loopback that passes bytes only when it is told to.
 *	  Included once by each program: the fuzz target tls.c, and test/extension/net/tls_test.c.
 *
 * The caller writes a fixed text, and the listener checks every byte that it gets against it.
 */
#ifndef PGRAFT_FUZZ_LINK_H
#define PGRAFT_FUZZ_LINK_H

#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <sys/param.h>
#include <unistd.h>

#include "fuzz/support/weak_mac.h"
#include "net/clock.h"
#include "net/transport/transport_private.h"

#define LINK_TEXT		 "a marked row; "
#define LINK_ADDRESS	 "listener:7002"
#define LINK_PATIENCE_MS 8000
#define LINK_PIECE		 5000
#define LINK_MAX_FD		 128

typedef struct LinkEnd
{
	PgraftTransport *t;	 /* NULL once closed */
	uv_stream_t *stream; /* once authenticated, until it ends */
	bool authenticated;
	bool ended; /* the stream */
	uint64_t refusals;
	uint64_t silent;
	int relay; /* the relay's socket to this end; -1: none */
} LinkEnd;

static struct
{
	uv_loop_t loop;
	LinkEnd caller;
	LinkEnd listener;
	int relay_port;
	const char *failure; /* of the dial */
	char log[2048];
	size_t n_written;
	size_t n_received;
	uint8_t seen[8192]; /* the first bytes that the relay has passed, in both directions */
	size_t n_seen;
	int n_descriptors; /* before the link was opened */
} the_link;

static inline int
link_count_descriptors(void)
{
	int n = 0;

	for (int fd = 0; fd < LINK_MAX_FD; fd++)
		n += fcntl(fd, F_GETFD) >= 0;
	return n;
}

/* At least LINK_PIECE bytes of the text.  Loops over single bytes would take most of the fuzzer's time. */
static inline const char *
link_text_at(size_t position)
{
	static char text[LINK_PIECE + sizeof LINK_TEXT];

	if (text[0] == '\0')
		for (size_t i = 0; i < sizeof text; i++)
			text[i] = LINK_TEXT[i % (sizeof LINK_TEXT - 1)];
	return text + position % (sizeof LINK_TEXT - 1);
}

/* ---- the owners of the streams ---- */

static inline void
link_alloc(uv_handle_t *handle, size_t suggested_size, uv_buf_t *buf)
{
	static char buffer[LINK_PIECE];

	*buf = uv_buf_init(buffer, sizeof buffer);
}

static inline void
link_read(uv_stream_t *stream, ssize_t nread, const uv_buf_t *buf)
{
	LinkEnd *end = stream->data;

	HOLDS(nread <= 0 || end == &the_link.listener);
	if (nread > 0)
	{
		HOLDS(memcmp(buf->base, link_text_at(the_link.n_received), (size_t) nread) == 0);
		the_link.n_received += (size_t) nread;
	}
	HOLDS(the_link.n_received <= the_link.n_written);
	if (nread < 0)
	{
		end->ended = true;
		pgraft_stream_close(&end->stream);
	}
}

static inline void
link_own(LinkEnd *end, uv_stream_t *stream)
{
	HOLDS(end->stream == NULL);
	end->authenticated = true;
	end->stream = stream;
	stream->data = end;
	HOLDS(uv_read_start(stream, link_alloc, link_read) == 0);
}

static inline void
link_accepted(int32_t node_id, uv_stream_t *stream)
{
	link_own(&the_link.listener, stream);
}

static inline void
link_dialled(void *arg, uv_stream_t *stream, int status, const char *why)
{
	if (status == 0)
		link_own(&the_link.caller, stream);
	else
		the_link.failure = why;
}

static inline void
link_written(uv_write_t *write, int status)
{
	free(write);
}

/* The caller writes the next bytes of the text. */
static inline void
link_write(size_t size)
{
	uv_write_t *write = malloc(sizeof *write + size);
	uv_buf_t buf = uv_buf_init((char *) (write + 1), (unsigned) size);

	for (size_t i = 0; i < size; i += LINK_PIECE)
		memcpy(buf.base + i, link_text_at(the_link.n_written + i), MIN(size - i, LINK_PIECE));
	the_link.n_written += size;
	HOLDS(uv_write(write, the_link.caller.stream, &buf, 1, link_written) == 0);
}

/* ---- the relay ---- */

static inline void
link_turn(void)
{
	uv_run(&the_link.loop, UV_RUN_NOWAIT);
}

static inline LinkEnd *
link_other(const LinkEnd *end)
{
	return end == &the_link.caller ? &the_link.listener : &the_link.caller;
}

/* Ends the relay's connection with this end.  A reset also leaves no port in TIME_WAIT. */
static inline void
link_cut(LinkEnd *end, bool reset)
{
	const struct linger linger = {.l_onoff = reset};

	if (end->relay < 0)
		return;
	setsockopt(end->relay, SOL_SOCKET, SO_LINGER, &linger, sizeof linger);
	close(end->relay);
	end->relay = -1;
}

/* Passes at most so many bytes from this end to the other, or its end.  The last byte is changed by `flip`. */
static inline size_t
link_pass(LinkEnd *from, size_t most, uint8_t flip)
{
	LinkEnd *to = link_other(from);
	uint8_t bytes[16384];
	size_t kept;
	ssize_t n;

	if (from->relay < 0 || to->relay < 0)
		return 0;
	n = recv(from->relay, bytes, most < sizeof bytes ? most : sizeof bytes, MSG_DONTWAIT | MSG_PEEK);
	if (n == 0 || (n < 0 && errno != EAGAIN))
		shutdown(to->relay, SHUT_WR);
	if (n <= 0)
		return 0;
	bytes[n - 1] ^= flip;
	n = send(to->relay, bytes, (size_t) n, MSG_DONTWAIT | MSG_NOSIGNAL);
	if (n <= 0)
		return 0;
	HOLDS(recv(from->relay, bytes, (size_t) n, 0) == n);
	kept = MIN((size_t) n, sizeof the_link.seen - the_link.n_seen);
	memcpy(the_link.seen + the_link.n_seen, bytes, kept);
	the_link.n_seen += kept;
	return (size_t) n;
}

static inline void
link_pass_both(size_t most)
{
	link_pass(&the_link.caller, most, 0);
	link_pass(&the_link.listener, most, 0);
	link_turn();
}

/* Repeats the step until the condition holds, for a limited time. */
#define LINK_UNTIL(condition, step) \
	for (const int64_t deadline = pgraft_now_ms() + LINK_PATIENCE_MS; !(condition) && pgraft_now_ms() < deadline;) \
	step

static inline bool
link_has_seen(const char *text)
{
	const uint8_t *end = the_link.seen + the_link.n_seen;
	const size_t size = strlen(text);

	for (const uint8_t *at = the_link.seen; (at = memchr(at, text[0], (size_t) (end - at))) != NULL; at++)
		if ((size_t) (end - at) >= size && memcmp(at, text, size) == 0)
			return true;
	return false;
}

/* ---- opening and closing ---- */

static inline void
link_log(const char *message)
{
	const size_t used = strlen(the_link.log);

	snprintf(the_link.log + used, sizeof the_link.log - used, "%s\n", message);
}

static inline void
link_met(const PgraftIdentity *peer)
{
}

/* One key for each letter. */
static inline PgraftKeys
link_keys(const char *letters)
{
	PgraftKeys keys = {0};

	for (; letters[keys.n] != '\0'; keys.n++)
	{
		keys.key[keys.n].size = 32;
		memset(keys.key[keys.n].bytes, letters[keys.n], 32);
	}
	return keys;
}

static inline void
link_open_end(LinkEnd *end, int32_t node_id, const char *keys, PgraftLinks links)
{
	PgraftTransportConfig config = {
		.self = fuzz_self,
		.listen_host = "127.0.0.1",
		.keys = link_keys(keys),
		.links = links,
		.silence_ms = 60000,
		.crypto = &weak_crypto,
		.log = link_log,
		.peer_authenticated = link_met,
		.peer_stream = link_accepted,
		.refusals = &end->refusals,
		.silent = &end->silent,
	};

	config.self.node_id = node_id;
	end->relay = -1;
	end->t = pgraft_transport_new(&the_link.loop, &config);
	HOLDS(end->t != NULL && pgraft_transport_listen(end->t));

	/* No deadlines, so that the outcome does not depend on the machine's load. */
	uv_timer_stop(&end->t->sweeper);
}

static inline void
link_open(const char *caller_keys, PgraftLinks caller_links, const char *listener_keys, PgraftLinks listener_links)
{
	static uv_loop_t first_loop;

	/* libuv's first loop opens descriptors for the whole process. */
	if (first_loop.data == NULL)
	{
		HOLDS(uv_loop_init(&first_loop) == 0);
		first_loop.data = &first_loop;
		signal(SIGPIPE, SIG_IGN); /* as in every background worker */
	}
	memset(&the_link, 0, sizeof the_link);
	the_link.n_descriptors = link_count_descriptors();
	HOLDS(uv_loop_init(&the_link.loop) == 0);
	link_open_end(&the_link.caller, 1, caller_keys, caller_links);
	link_open_end(&the_link.listener, 2, listener_keys, listener_links);
}

/* libFuzzer's timer interrupts a call that waits, as these do on a busy machine. */
#define UNINTERRUPTED(result, call) \
	do \
		(result) = (call); \
	while ((result) < 0 && errno == EINTR)

/* The caller dials the relay, and the relay dials the listener. */
static inline void
link_dial(void)
{
	struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t length = sizeof at;
	const int port = socket(AF_INET, SOCK_STREAM, 0);
	const int one = 1;
	int connected;

	HOLDS(bind(port, (struct sockaddr *) &at, length) == 0 && listen(port, 1) == 0);
	HOLDS(getsockname(port, (struct sockaddr *) &at, &length) == 0);
	the_link.relay_port = ntohs(at.sin_port);
	pgraft_cache_address(the_link.caller.t, LINK_ADDRESS, &at);
	HOLDS(pgraft_transport_dial(the_link.caller.t, PGRAFT_STREAM_PEER, 2, LINK_ADDRESS, link_dialled, NULL));
	UNINTERRUPTED(the_link.caller.relay, accept(port, NULL, NULL));
	close(port);

	HOLDS(uv_tcp_getsockname(&the_link.listener.t->listener, (struct sockaddr *) &at, (int *) &length) == 0);
	the_link.listener.relay = socket(AF_INET, SOCK_STREAM, 0);
	UNINTERRUPTED(connected, connect(the_link.listener.relay, (struct sockaddr *) &at, length));
	HOLDS(the_link.caller.relay >= 0);
	HOLDS(connected == 0);
	setsockopt(the_link.caller.relay, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
	setsockopt(the_link.listener.relay, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
	link_turn();
}

static inline void
link_transport_closed(struct raft_uv_transport *transport)
{
	free(transport->impl);
}

/* The stream is left to its owner. */
static inline void
link_close_transport(LinkEnd *end)
{
	if (end->t != NULL)
		end->t->raft.close(&end->t->raft, link_transport_closed);
	end->t = NULL;
}

/* Also checks that no handle and no descriptor is left. */
static inline void
link_close(void)
{
	LinkEnd *ends[] = {&the_link.caller, &the_link.listener};

	for (int i = 0; i < 2; i++)
	{
		link_cut(ends[i], true);
		if (ends[i]->stream != NULL)
			pgraft_stream_close(&ends[i]->stream);
		link_close_transport(ends[i]);
	}
	uv_run(&the_link.loop, UV_RUN_DEFAULT);
	HOLDS(uv_loop_close(&the_link.loop) == 0);
	HOLDS(link_count_descriptors() == the_link.n_descriptors);
}

#endif
