/*
 * bytes.h
 *	  Bounds-checked reading and writing of the little-endian values in log entries, snapshots and messages.
 *
 * After a failure, readers and writers do nothing more, so callers check `failed` once, at the end.
 */
#ifndef PGRAFT_BYTES_H
#define PGRAFT_BYTES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "core/types.h"

typedef struct ByteWriter
{
	uint8_t *buf;
	size_t size;
	size_t pos;
	bool failed;
} ByteWriter;

typedef struct ByteReader
{
	const uint8_t *buf;
	size_t size;
	size_t pos;
	bool failed;
} ByteReader;

/* strnlen is not in C11. */
static inline size_t
bounded_length(const char *text, size_t size)
{
	const char *end = memchr(text, '\0', size);

	return end == NULL ? size : (size_t) (end - text);
}

static inline void
put_bytes(ByteWriter *w, const void *bytes, size_t n)
{
	if (w->failed || n > w->size - w->pos)
	{
		w->failed = true;
		return;
	}
	if (n > 0)
		memcpy(w->buf + w->pos, bytes, n);
	w->pos += n;
}

static inline void
put_uint(ByteWriter *w, uint64_t value, size_t width)
{
	uint8_t bytes[8];

	for (size_t i = 0; i < width; i++)
		bytes[i] = (uint8_t) (value >> (8 * i));
	put_bytes(w, bytes, width);
}

static inline void
put_u8(ByteWriter *w, uint8_t value)
{
	put_uint(w, value, 1);
}

static inline void
put_u16(ByteWriter *w, uint16_t value)
{
	put_uint(w, value, 2);
}

static inline void
put_u32(ByteWriter *w, uint32_t value)
{
	put_uint(w, value, 4);
}

static inline void
put_u64(ByteWriter *w, uint64_t value)
{
	put_uint(w, value, 8);
}

/* Writes the string in a field of field_size bytes.  Fails if the field has no NUL. */
static inline void
put_string(ByteWriter *w, const char *text, size_t field_size)
{
	size_t length = bounded_length(text, field_size);

	if (length >= field_size || length > UINT16_MAX)
	{
		w->failed = true;
		return;
	}
	put_u16(w, (uint16_t) length);
	put_bytes(w, text, length);
}

static inline void
get_bytes(ByteReader *r, void *out, size_t n)
{
	if (r->failed || n > r->size - r->pos)
	{
		r->failed = true;
		memset(out, 0, n);
		return;
	}
	memcpy(out, r->buf + r->pos, n);
	r->pos += n;
}

static inline uint64_t
get_uint(ByteReader *r, size_t width)
{
	uint8_t bytes[8];
	uint64_t value = 0;

	get_bytes(r, bytes, width);
	for (size_t i = 0; i < width; i++)
		value |= (uint64_t) bytes[i] << (8 * i);
	return value;
}

static inline uint8_t
get_u8(ByteReader *r)
{
	return (uint8_t) get_uint(r, 1);
}

static inline uint16_t
get_u16(ByteReader *r)
{
	return (uint16_t) get_uint(r, 2);
}

static inline uint32_t
get_u32(ByteReader *r)
{
	return (uint32_t) get_uint(r, 4);
}

static inline uint64_t
get_u64(ByteReader *r)
{
	return get_uint(r, 8);
}

static inline int32_t
get_i32(ByteReader *r)
{
	return (int32_t) get_u32(r);
}

/* Reads a string into a field of field_size bytes and zeroes the rest.  Fails on an embedded NUL. */
static inline void
get_string(ByteReader *r, char *field, size_t field_size)
{
	size_t length = get_u16(r);

	memset(field, 0, field_size);
	if (r->failed || length >= field_size)
	{
		r->failed = true;
		return;
	}
	get_bytes(r, field, length);
	if (bounded_length(field, field_size) != length)
		r->failed = true;
}

#define PGRAFT_PROMOTION_BYTES 28

static inline void
pgraft_put_promotion(ByteWriter *w, const PgraftPromotion *promotion)
{
	put_u64(w, promotion->term);
	put_u32(w, (uint32_t) promotion->node_id);
	put_u32(w, promotion->timeline);
	put_u32(w, promotion->parent);
	put_u64(w, promotion->fork_lsn);
}

static inline void
pgraft_get_promotion(ByteReader *r, PgraftPromotion *promotion)
{
	promotion->term = get_u64(r);
	promotion->node_id = get_i32(r);
	promotion->timeline = get_u32(r);
	promotion->parent = get_u32(r);
	promotion->fork_lsn = get_u64(r);
}

/* Fails a decoder with a static reason. */
static inline bool
decode_error(const char **why, const char *reason)
{
	*why = reason;
	return false;
}

/* The last field of an entry or a message.  OTHER is left out, as in the versions that had no cause. */
static inline void
pgraft_put_cause(ByteWriter *w, PgraftTransferCause cause)
{
	if (cause != PGRAFT_TRANSFER_OTHER)
		put_u8(w, (uint8_t) cause);
}

/* Leaves any other byte unread, so that it counts as a trailing one. */
static inline PgraftTransferCause
pgraft_get_cause(ByteReader *r)
{
	if (r->failed || r->pos == r->size ||
		(r->buf[r->pos] != PGRAFT_TRANSFER_MANUAL && r->buf[r->pos] != PGRAFT_TRANSFER_RETURN))
		return PGRAFT_TRANSFER_OTHER;
	return (PgraftTransferCause) get_u8(r);
}

#endif
