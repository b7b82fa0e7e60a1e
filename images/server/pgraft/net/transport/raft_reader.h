/*
 * raft_reader.h
 *	  An incremental parser for one peer's stream of libraft messages. It does no I/O.
 *
 * The caller asks for a buffer, fills it, and reports the byte count. Memory grows with the bytes received, not with
 * the size that the peer announced.
 */
#ifndef PGRAFT_RAFT_READER_H
#define PGRAFT_RAFT_READER_H

#include "net/transport/raft_message.h"

/* Receives a complete message and takes ownership of its buffers. */
typedef void (*PgraftRaftReceiver)(void *arg, struct raft_message *message);

typedef struct PgraftRaftReader
{
	PgraftRaftReceiver receiver;
	void *arg;
	raft_id from;
	char address[PGRAFT_ADDRESS_SIZE];
	enum
	{
		PGRAFT_RAFT_PREAMBLE = 0,
		PGRAFT_RAFT_HEADER,
		PGRAFT_RAFT_PAYLOAD
	} part;
	uint8_t preamble_bytes[PGRAFT_RAFT_PREAMBLE_SIZE];
	PgraftRaftPreamble preamble;
	uint8_t *bytes;	 /* the header or payload */
	size_t wanted;	 /* size of the current part */
	size_t capacity; /* allocated size of `bytes` */
	size_t filled;
	struct raft_message message; /* while its payload is read */
} PgraftRaftReader;

/* The address is copied. */
extern void pgraft_raft_reader_init(PgraftRaftReader *reader, raft_id from, const char *address,
									PgraftRaftReceiver receiver, void *arg);

/* Points *into at the buffer for the next read and returns its size, or 0 when out of memory. */
extern size_t pgraft_raft_reader_buffer(PgraftRaftReader *reader, uint8_t **into);

/* Consumes n bytes of that buffer. Returns false, with a static string in *why, if the stream must be closed. */
extern bool pgraft_raft_reader_advance(PgraftRaftReader *reader, size_t n, const char **why);

extern void pgraft_raft_reader_close(PgraftRaftReader *reader);

#endif
