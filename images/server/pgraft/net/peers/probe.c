/*
 * probe.c
 *	  See probe.h.
 */
#include "net/peers/probe.h"

#include <stdlib.h>

/* Freed when its handle closes. A probe other than `current` has been cancelled. */
typedef struct Probe
{
	uv_tcp_t tcp;
	uv_connect_t connect;
	PgraftProbed probed;
	char unexpected[8]; /* read buffer; servers wait for the client to write first */
} Probe;

static Probe *current;

static void
probe_closed(uv_handle_t *handle)
{
	free(handle->data);
}

void
pgraft_probe_end(void)
{
	Probe *probe = current;

	current = NULL;
	if (probe != NULL)
		uv_close((uv_handle_t *) &probe->tcp, probe_closed);
}

static void
alloc_buffer(uv_handle_t *handle, size_t suggested_size, uv_buf_t *buf)
{
	Probe *probe = handle->data;

	*buf = uv_buf_init(probe->unexpected, sizeof probe->unexpected);
}

static void
connection_ended(uv_stream_t *stream, ssize_t nread, const uv_buf_t *buf)
{
	Probe *probe = stream->data;

	if (nread != 0 && probe == current)
		probe->probed(PGRAFT_PROBE_RESET, "");
}

static PgraftProbeResult
classify(int status)
{
	switch (status)
	{
		case 0:
			return PGRAFT_PROBE_ACCEPTED;
		case UV_ECONNREFUSED:
			return PGRAFT_PROBE_REFUSED;
		case UV_ECONNRESET:
		case UV_ECONNABORTED:
		case UV_EPIPE:
			return PGRAFT_PROBE_RESET;
		case UV_ETIMEDOUT:
			return PGRAFT_PROBE_TIMED_OUT;
		default:
			return PGRAFT_PROBE_UNREACHABLE;
	}
}

static void
probe_connected(uv_connect_t *connect, int status)
{
	Probe *probe = connect->data;

	if (probe != current)
		return;
	if (status == 0 && uv_read_start((uv_stream_t *) &probe->tcp, alloc_buffer, connection_ended) != 0)
		status = UV_ECONNRESET;
	probe->probed(classify(status), uv_strerror(status));
}

bool
pgraft_probe_begin(uv_loop_t *loop, const struct sockaddr_in *address, PgraftProbed probed)
{
	Probe *probe = calloc(1, sizeof *probe);

	pgraft_probe_end();
	if (probe == NULL)
		return false;
	if (uv_tcp_init(loop, &probe->tcp) != 0)
	{
		free(probe);
		return false;
	}
	probe->probed = probed;
	probe->tcp.data = probe->connect.data = probe;
	current = probe;
	if (uv_tcp_connect(&probe->connect, &probe->tcp, (const struct sockaddr *) address, probe_connected) == 0)
		return true;
	pgraft_probe_end();
	return false;
}
