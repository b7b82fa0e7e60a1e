/*
 * startup.c
 *	  The little of PostgreSQL's protocol that the relay must know.
 *
 * A CancelRequest comes on a connection of its own, gets no reply, and works only on the server that runs the session.
 * It names the session by the key that this server sent in BackendKeyData during the login.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#include "relay.h"

#define CANCEL_CODE 80877102
#define SSL_CODE	80877103
#define GSS_CODE	80877104
#define KEY_SIZE	8
#define LENGTH_SIZE 4
/* PostgreSQL's limit does not count the length. */
#define MAX_REQUEST (LENGTH_SIZE + 10000)
/* One TLS record, such as the ClientHello of a direct handshake. */
#define MAX_KEPT (5 + 16384)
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
	size_t space = MAX_KEPT - startup->size;
	size_t kept = size < space ? size : space;
	char *grown = kept == 0 ? NULL : realloc(startup->bytes, startup->size + kept);

	if (grown == NULL)
		return false;
	memcpy(grown + startup->size, bytes, kept);
	startup->bytes = grown;
	startup->size += kept;
	return kept == size;
}

void
startup_clear(Startup *startup)
{
	free(startup->bytes);
	*startup = (Startup){0};
}

/* The length that the first packet claims; 0 if no startup packet can have it. */
static size_t
packet_length(const Startup *request)
{
	size_t length = number_at(request, 0);

	return length >= REQUEST_HEADER && length <= MAX_REQUEST ? length : 0;
}

static bool
has_code(const Startup *request, size_t code)
{
	return request->size >= REQUEST_HEADER && packet_length(request) != 0 && number_at(request, LENGTH_SIZE) == code;
}

bool
startup_is_complete(const Startup *request)
{
	return request->size >= LENGTH_SIZE && request->size >= packet_length(request);
}

bool
startup_is_repeatable(const Startup *request)
{
	return request->size < LENGTH_SIZE || request->size <= packet_length(request);
}

bool
startup_is_cancel(const Startup *request)
{
	return has_code(request, CANCEL_CODE);
}

bool
startup_declines_encryption(const Startup *request, const char *reply, size_t size)
{
	return size == 1 && reply[0] == 'N' && request->size == REQUEST_HEADER &&
		   (has_code(request, SSL_CODE) || has_code(request, GSS_CODE));
}

bool
startup_is_lookup(const Startup *request)
{
	static const char user[] = "\0user\0pgraft_pooler";

	return memmem(request->bytes, request->size, user, sizeof user) != NULL;
}

/* PgBouncer sends the parameter only for a replication connection.  A role or a database may have that name, too. */
bool
startup_is_replication(const Startup *request)
{
	static const char wanted[] = "replication";
	bool is_name = true;

	for (size_t at = REQUEST_HEADER; at + sizeof wanted <= request->size; is_name = !is_name)
	{
		if (is_name && memcmp(request->bytes + at, wanted, sizeof wanted) == 0)
			return true;
		at += strnlen(request->bytes + at, request->size - at) + 1;
	}
	return false;
}

bool
startup_is_unavailable(const char *reply, size_t size)
{
	/* admin_shutdown, crash_shutdown and cannot_connect_now; an immediate shutdown sends a notice, not an error */
	static const char codes[][8] = {"\0C57P01", "\0C57P02", "\0C57P03"};

	if (reply[0] != 'E' && reply[0] != 'N')
		return false;
	for (size_t i = 0; i < sizeof codes / sizeof *codes; i++)
	{
		if (memmem(reply, size, codes[i], sizeof codes[i]) != NULL)
			return true;
	}
	return false;
}

size_t
startup_drop_channel_binding(char *reply, size_t size)
{
	/* AuthenticationSASL, which a server sends alone and in one TLS record */
	static const char offered[] = "R\0\0\0\x2a\0\0\0\x0aSCRAM-SHA-256-PLUS\0SCRAM-SHA-256\0";
	static const char reduced[] = "R\0\0\0\x17\0\0\0\x0aSCRAM-SHA-256\0";

	if (size != sizeof offered || memcmp(reply, offered, size) != 0)
		return size;
	memcpy(reply, reduced, sizeof reduced);
	return sizeof reduced;
}

/* Where the content of BackendKeyData begins; 0 before it has arrived. */
static size_t
key_offset(const Startup *reply)
{
	for (size_t at = 0; at + REPLY_HEADER + KEY_SIZE <= reply->size; at += 1 + number_at(reply, at + 1))
	{
		if (reply->bytes[at] == 'K')
			return at + REPLY_HEADER;
	}
	return 0;
}

bool
startup_cancels(const Startup *request, const Startup *reply)
{
	size_t key = key_offset(reply);

	if (request->size != REQUEST_HEADER + KEY_SIZE)
		return false;
	return key != 0 && memcmp(reply->bytes + key, request->bytes + REQUEST_HEADER, KEY_SIZE) == 0;
}

/* PgBouncer has it in the second and third byte of the key, low byte first (welcome_client() in its proto.c). */
int
startup_peer(const Startup *request)
{
	const unsigned char *key = (const unsigned char *) request->bytes + REQUEST_HEADER;

	return request->size == REQUEST_HEADER + KEY_SIZE ? key[1] | key[2] << 8 : 0;
}

uv_buf_t
startup_request_for_tls(void)
{
	static uint32_t packet[2];

	packet[0] = htonl(REQUEST_HEADER);
	packet[1] = htonl(SSL_CODE);
	return uv_buf_init((char *) packet, sizeof packet);
}

size_t
startup_process(const Startup *reply)
{
	size_t key = key_offset(reply);

	return key == 0 ? 0 : number_at(reply, key);
}

uint64_t
startup_key(const Startup *reply)
{
	size_t key = key_offset(reply);

	return key == 0 ? 0 : (uint64_t) number_at(reply, key) << 32 | number_at(reply, key + KEY_SIZE / 2);
}
