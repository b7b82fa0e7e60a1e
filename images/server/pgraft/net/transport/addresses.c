/*
 * addresses.c
 *	  Caches the last good IP address of each peer, learned from a successful dial, DNS, or an incoming connection.
 */
#include <stdio.h>
#include <string.h>

#include "core/cluster_spec.h"
#include "net/transport/transport_private.h"

static PgraftCachedAddress *
find(PgraftTransport *t, const char *address)
{
	for (size_t i = 0; i < sizeof t->known / sizeof t->known[0]; i++)
		if (strcmp(t->known[i].address, address) == 0)
			return &t->known[i];
	return NULL;
}

const PgraftCachedAddress *
pgraft_cached_address(PgraftTransport *t, const char *address)
{
	return address[0] == '\0' ? NULL : find(t, address);
}

bool
pgraft_transport_find(PgraftTransport *t, const char *address, struct sockaddr_in *found)
{
	const PgraftCachedAddress *known = pgraft_cached_address(t, address);

	if (known != NULL)
		*found = known->sockaddr;
	return known != NULL;
}

void
pgraft_cache_address(PgraftTransport *t, const char *address, const struct sockaddr_in *sockaddr)
{
	PgraftCachedAddress *known = find(t, address);

	if (known == NULL)
		known = find(t, "");
	if (known == NULL)
		known = &t->known[0];
	known->sockaddr = *sockaddr;
	known->doubtful = false;
	snprintf(known->address, sizeof known->address, "%s", address);
}

void
pgraft_doubt_address(PgraftTransport *t, const char *address)
{
	PgraftCachedAddress *known = find(t, address);

	if (known != NULL)
		known->doubtful = true;
}

void
pgraft_cache_peer_address(PgraftConnection *c)
{
	struct sockaddr_in sockaddr;

	if (pgraft_stream_remote(c->stream, &sockaddr))
		pgraft_cache_address(c->t, c->address, &sockaddr);
}

/*
 * Guesses a peer's address from its source IP and its advertised port. Behind NAT the guess is wrong and the greeting
 * fails, so it never replaces a good address. The guess helps a server that restarted during a partition: its cache is
 * empty, and its first DNS lookups may hang for seconds.
 */
bool
pgraft_learn_caller_address(PgraftConnection *c)
{
	const char *address = c->greeting.peer.address;
	const PgraftCachedAddress *known = pgraft_cached_address(c->t, address);
	struct sockaddr_in sockaddr;
	char host[PGRAFT_ADDRESS_SIZE];
	char why[256];
	uint16_t port;

	if ((known != NULL && !known->doubtful) || !pgraft_stream_remote(c->stream, &sockaddr) ||
		!pgraft_address_parse(address, host, sizeof host, &port, why, sizeof why))
		return false;
	sockaddr.sin_port = htons(port);
	pgraft_cache_address(c->t, address, &sockaddr);
	return true;
}
