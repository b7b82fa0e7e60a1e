/*
 * startup.c
 *	  The little of PostgreSQL's protocol that the relay must know.
 *
 * A CancelRequest comes on a connection of its own, gets no reply, and works only on the server that runs the session.
 * It names the session by the key that this server sent in BackendKeyData during the login.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <string.h>

#include "relay.h"

#define CANCEL_CODE 80877102
#define KEY_SIZE	8
/* Length and code. */
#define REQUEST_HEADER 8
/* Type and length. */
#define REPLY_HEADER 5

static size_t
number_at(const Startup *startup, size_t offset)
{
	uint32_t number;

	memcpy(&number, startup->bytes + offset, sizeof number);
	return ntohl(number);
}

bool
startup_append(Startup *startup, const char *bytes, size_t size)
{
	size_t space = sizeof startup->bytes - startup->size;
	size_t kept = size < space ? size : space;

	memcpy(startup->bytes + startup->size, bytes, kept);
	startup->size += kept;
	return kept == size;
}

bool
startup_is_complete(const Startup *request)
{
	return request->size >= REQUEST_HEADER && request->size >= number_at(request, 0);
}

bool
startup_is_cancel(const Startup *request)
{
	return request->size == REQUEST_HEADER + KEY_SIZE && number_at(request, 4) == CANCEL_CODE;
}

bool
startup_is_lookup(const Startup *request)
{
	static const char user[] = "\0user\0pgraft_pooler";

	return memmem(request->bytes, request->size, user, sizeof user) != NULL;
}

bool
startup_is_unavailable(const char *reply, size_t size)
{
	static const char cannot_connect_now[] = "\0C57P03";

	return reply[0] == 'E' && memmem(reply, size, cannot_connect_now, sizeof cannot_connect_now) != NULL;
}

bool
startup_cancels(const Startup *request, const Startup *reply)
{
	for (size_t at = 0; at + REPLY_HEADER + KEY_SIZE <= reply->size; at += 1 + number_at(reply, at + 1))
	{
		if (reply->bytes[at] == 'K')
			return memcmp(reply->bytes + at + REPLY_HEADER, request->bytes + REQUEST_HEADER, KEY_SIZE) == 0;
	}
	return false;
}
