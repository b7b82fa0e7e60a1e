/*
 * raft_payload.c
 *	  The payloads of libraft's messages (raft_message.h): configurations, entry data and snapshot data.
 *
 * A configuration is: u8 1, u64 n, n times (u64 id, NUL-terminated address, u8 role), zero padding to 8 bytes.
 */
#include "net/transport/raft_message.h"

#include <string.h>

#include "core/bytes.h"

#define CONFIGURATION_FORMAT 1

static bool
add_server(ByteReader *r, struct raft_configuration *configuration)
{
	const char *address;
	size_t length;
	uint64_t id = get_u64(r);
	uint8_t role;

	if (r->failed)
		return false;
	address = (const char *) r->buf + r->pos;
	length = bounded_length(address, r->size - r->pos);
	if (length == r->size - r->pos || length == 0 || length >= PGRAFT_ADDRESS_SIZE)
		return false;
	r->pos += length + 1;
	role = get_u8(r);
	return !r->failed && id > 0 && id <= INT32_MAX && raft_configuration_add(configuration, id, address, role) == 0;
}

bool
pgraft_raft_configuration_decode(const uint8_t *bytes, size_t size, struct raft_configuration *configuration)
{
	ByteReader r = {.buf = bytes, .size = size};
	bool known = get_u8(&r) == CONFIGURATION_FORMAT;
	uint64_t n = get_u64(&r);

	raft_configuration_init(configuration);
	if (known && !r.failed && n > 0)
	{
		while (n > 0 && add_server(&r, configuration))
			n--;
		if (n == 0)
			return true;
	}
	raft_configuration_close(configuration);
	raft_configuration_init(configuration);
	return false;
}

static bool
is_configuration(const struct raft_entry *entry)
{
	struct raft_configuration configuration;
	bool valid = pgraft_raft_configuration_decode(entry->buf.base, entry->buf.len, &configuration);

	raft_configuration_close(&configuration);
	return valid;
}

static bool
take_entries(struct raft_append_entries *append, uint8_t *payload)
{
	bool valid = true;
	size_t at = 0;

	for (unsigned i = 0; i < append->n_entries; i++)
	{
		struct raft_entry *entry = &append->entries[i];

		entry->batch = payload;
		entry->buf.base = entry->buf.len == 0 ? NULL : payload + at;
		at += pgraft_raft_padded(entry->buf.len);
		if (entry->type == RAFT_CHANGE && !is_configuration(entry))
			valid = false;
	}
	return valid;
}

bool
pgraft_raft_payload_take(struct raft_message *message, uint8_t *payload, const char **why)
{
	if (message->type == RAFT_APPEND_ENTRIES && !take_entries(&message->append_entries, payload))
	{
		*why = "an entry of a Raft message is no configuration";
		return false;
	}
	if (message->type == RAFT_INSTALL_SNAPSHOT)
		message->install_snapshot.data.base = payload;
	return true;
}

void
pgraft_raft_message_drop(struct raft_message *message)
{
	if (message->type == RAFT_APPEND_ENTRIES)
	{
		struct raft_append_entries *append = &message->append_entries;

		for (unsigned i = 0; i < append->n_entries; i++)
			if (i == 0 || append->entries[i].batch != append->entries[i - 1].batch)
				raft_free(append->entries[i].batch);
		raft_free(append->entries);
	}
	else if (message->type == RAFT_INSTALL_SNAPSHOT)
	{
		raft_configuration_close(&message->install_snapshot.conf);
		raft_free(message->install_snapshot.data.base);
	}
	memset(message, 0, sizeof *message);
}
