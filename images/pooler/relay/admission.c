/*
 * admission.c
 *	  Which addresses the clients of the session address may have.  Until the first list is complete, any.
 */
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "relay.h"

#define NOTE_PERIOD_MS 1000
/* Where an IPv4 address begins in the IPv6 address that stands for it. */
#define MAPPED_OFFSET 12

typedef struct Range
{
	int family;
	unsigned char bytes[16];
	int bits;
} Range;

typedef struct Ranges
{
	size_t count;
	Range *all; /* owned */
} Ranges;

static bool restricted;
static Ranges allowed;
static Ranges collected; /* the next list */

void
allow_range(char *text)
{
	char *slash = text == NULL ? NULL : strchr(text, '/');
	Range range = {0};

	if (slash == NULL)
		return;
	*slash = '\0';
	range.family = strchr(text, ':') == NULL ? AF_INET : AF_INET6;
	range.bits = atoi(slash + 1);
	if (inet_pton(range.family, text, range.bytes) != 1 || range.bits < 0 ||
		range.bits > (range.family == AF_INET ? 32 : 128))
		return;
	collected.all = realloc(collected.all, (collected.count + 1) * sizeof range);
	if (collected.all == NULL)
		fail("allow a range", "out of memory");
	collected.all[collected.count++] = range;
}

void
restrict_to_allowed(void)
{
	free(allowed.all);
	allowed = collected;
	collected = (Ranges){0};
	restricted = true;
}

/* The family is 0 if the client is gone.  The listener for IPv6 takes IPv4 too. */
static Range
address_of(const uv_tcp_t *client)
{
	struct sockaddr_storage peer;
	const struct in6_addr *six = &((struct sockaddr_in6 *) &peer)->sin6_addr;
	int size = sizeof peer;
	Range address = {0};

	if (uv_tcp_getpeername(client, (struct sockaddr *) &peer, &size) != 0)
		return address;
	address.family = peer.ss_family == AF_INET || IN6_IS_ADDR_V4MAPPED(six) ? AF_INET : AF_INET6;
	if (peer.ss_family == AF_INET)
		memcpy(address.bytes, &((struct sockaddr_in *) &peer)->sin_addr, 4);
	else if (address.family == AF_INET)
		memcpy(address.bytes, six->s6_addr + MAPPED_OFFSET, 4);
	else
		memcpy(address.bytes, six->s6_addr, 16);
	return address;
}

static bool
contains(const Range *range, const Range *address)
{
	int whole = range->bits / 8;
	int rest = range->bits % 8;

	return range->family == address->family && memcmp(range->bytes, address->bytes, (size_t) whole) == 0 &&
		   (rest == 0 || (range->bytes[whole] ^ address->bytes[whole]) >> (8 - rest) == 0);
}

bool
is_admitted(const uv_tcp_t *client)
{
	Range address;

	if (!restricted)
		return true;
	address = address_of(client);
	for (size_t i = 0; i < allowed.count; i++)
	{
		if (contains(&allowed.all[i], &address))
			return true;
	}
	return false;
}

uv_buf_t
refusal_of(const uv_tcp_t *client, const Startup *request)
{
	static char reply[256];
	static uint64_t quiet_until;
	Range address = address_of(client);
	char name[INET6_ADDRSTRLEN] = "";
	uint32_t length;
	int size;

	inet_ntop(address.family, address.bytes, name, sizeof name);
	/* A client that requires TLS hangs up before it can be told. */
	if (uv_now(uv_default_loop()) >= quiet_until)
	{
		quiet_until = uv_now(uv_default_loop()) + NOTE_PERIOD_MS;
		fprintf(stderr, "pgraft-relay: refused a client from %s, which is outside the cluster's allowFrom\n", name);
	}
	if (startup_declines_encryption(request, "N", 1))
		return uv_buf_init(strcpy(reply, "N"), 1);
	/* scripts/access/sidecar-probes.ts knows the message. */
	size =
		1 + snprintf(reply, sizeof reply,
					 "E....SFATAL%cVFATAL%cC28000%cMaddress %s is outside the cluster's allowFrom%c", 0, 0, 0, name, 0);
	length = htonl((uint32_t) size - 1);
	memcpy(reply + 1, &length, sizeof length);
	return uv_buf_init(reply, (unsigned int) size);
}
