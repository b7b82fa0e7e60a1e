/*
 * raft_message.h
 *	  A validating decoder for libraft's messages.
 *
 * libraft's own decoder trusts its input. Version 0.22.1 reads past a short header, dereferences NULL after an unknown
 * entry type, and frees an invalid configuration twice. Each of these would crash the whole server.
 *
 * A message has a preamble, a header and a payload (entry or snapshot data). Each part gives the length of the next.
 * Numbers are little-endian, as raft_uv 0.22 writes them.
 */
#ifndef PGRAFT_RAFT_MESSAGE_H
#define PGRAFT_RAFT_MESSAGE_H

#include "net/libraft.h"

#include "core/types.h"

#define PGRAFT_RAFT_PREAMBLE_SIZE 16

/* Larger than any real message, which is at most a whole log of maximum-size settings. */
#define PGRAFT_RAFT_HEADER_MAX	((size_t) 64 << 20)
#define PGRAFT_RAFT_PAYLOAD_MAX ((size_t) 1 << 30)

typedef struct PgraftRaftPreamble
{
	uint8_t type;
	uint8_t version;
	size_t header_size;
} PgraftRaftPreamble;

/* The data of each entry of a payload begins at a multiple of 8 bytes. */
static inline size_t
pgraft_raft_padded(size_t size)
{
	return (size + 7) / 8 * 8;
}

/* On invalid input, these functions return false and point *why to a static string. */
extern bool pgraft_raft_preamble_decode(const uint8_t *bytes, PgraftRaftPreamble *preamble, const char **why);

/* The caller owns the decoded entries or configuration until it passes the message to libraft or drops it. */
extern bool pgraft_raft_header_decode(const PgraftRaftPreamble *preamble, const uint8_t *header,
									  struct raft_message *message, size_t *payload_size, const char **why);

/* Completes the message. It takes ownership of the payload (from raft_malloc, or NULL), even on failure. */
extern bool pgraft_raft_payload_take(struct raft_message *message, uint8_t *payload, const char **why);

/*
 * A validating raft_configuration_decode(). On success the caller must close the configuration. On failure it is empty.
 */
extern bool pgraft_raft_configuration_decode(const uint8_t *bytes, size_t size,
											 struct raft_configuration *configuration);

/* Frees the message's buffers and zeroes it. */
extern void pgraft_raft_message_drop(struct raft_message *message);

#endif
