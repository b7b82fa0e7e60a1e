/*
 * transport.c
 *	  Helpers shared by the transport's files: counting refusals, closing streams, and completing the shutdown.
 */
#include "net/transport/transport_private.h"

#include <stdio.h>

#include "net/clock.h"

void
pgraft_transport_maybe_closed(PgraftTransport *t)
{
	if (t->closing && t->open_handles == 0 && t->connections == NULL && t->n_raft_streams == 0 && t->tunnels == NULL &&
		t->close_cb != NULL)
	{
		raft_uv_transport_close_cb cb = t->close_cb;

		t->close_cb = NULL;
		cb(&t->raft);
	}
}

void
pgraft_transport_refuse(PgraftTransport *t, const char *remote, const char *why)
{
	uint64_t unlogged;
	bool crowd;
	char message[256];

	(*t->config.refusals)++;
	if (!pgraft_refusals_note(&t->refusals, remote, pgraft_now_ms(), &unlogged, &crowd))
		return;
	snprintf(message, sizeof message, "connection with %s refused: %s (%llu more%s since the last such line)", remote,
			 why, (unsigned long long) unlogged, crowd ? " of many hosts" : "");
	t->config.log(message);
}

void
pgraft_transport_use_keys(PgraftTransport *t, const PgraftKeys *keys)
{
	t->config.keys = *keys;
}

static void
free_stream(uv_handle_t *handle)
{
	raft_free(handle);
}

void
pgraft_stream_close(uv_stream_t **stream)
{
	uv_close((uv_handle_t *) *stream, free_stream);
	*stream = NULL;
}

struct raft_uv_transport *
pgraft_transport_raft(PgraftTransport *t)
{
	return &t->raft;
}
