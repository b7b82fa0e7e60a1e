/*
 * plain.c
 *	  Ends the connections without TLS when the links no longer allow them (core/links.h).
 *
 * Their streams belong to libraft or net/peers, which close them without telling the transport.  So only the socket is
 * remembered, by descriptor and inode, and shut down if it is still the same.  Its owner sees a lost connection, and the
 * caller dials again.
 */
#include <sys/socket.h>
#include <sys/stat.h>

#include "net/transport/transport_private.h"

/* 0 unless the descriptor is an open socket. */
static ino_t
inode_of(int fd)
{
	struct stat status;

	return fstat(fd, &status) == 0 && S_ISSOCK(status.st_mode) ? status.st_ino : 0;
}

/* A newer stream of the same peer, kind and direction has replaced the one before. */
void
pgraft_plain_remember(const PgraftConnection *c)
{
	const int32_t node_id = c->greeting.peer.node_id;
	int fd;

	if (c->plain && node_id >= 1 && node_id <= PGRAFT_MAX_NODES && uv_fileno((uv_handle_t *) c->stream, &fd) == 0)
		c->t->plain[c->incoming][c->greeting.kind == PGRAFT_STREAM_PEER][node_id] =
			(PgraftPlainSocket){.fd = fd, .inode = inode_of(fd)};
}

static void
end_plain(PgraftTransport *t, bool incoming)
{
	PgraftConnection *next;

	for (PgraftConnection *c = t->connections; c != NULL; c = next)
	{
		next = c->next;
		if (c->plain && c->incoming == incoming)
			pgraft_connection_abort(c);
	}
	for (int kind = 0; kind < 2; kind++)
		for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
		{
			PgraftPlainSocket *socket = &t->plain[incoming][kind][id];

			if (socket->inode != 0 && inode_of(socket->fd) == socket->inode)
				shutdown(socket->fd, SHUT_RDWR);
			socket->inode = 0;
		}
}

void
pgraft_transport_use_links(PgraftTransport *t, PgraftLinks links)
{
	t->config.links = links;
	if (!pgraft_links_allow_plain(links, false))
		end_plain(t, false);
	if (!pgraft_links_allow_plain(links, true))
		end_plain(t, true);
}
