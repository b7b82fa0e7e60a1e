/*
 * codec.h
 *	  Encodes and decodes Raft log entries and snapshots.
 *
 * Integers are little-endian and of fixed width.  A string is a 16-bit length and its bytes.  An entry starts with a
 * version byte (1), a type byte and the proposer's clock.  A snapshot starts with a magic number, a version and the
 * CRC-32 (IEEE) of the rest.
 *
 * The log may be damaged on disk, so decoders never read past the end, and reject trailing bytes and values that do not
 * fit the struct.  Callers provide all buffers.
 */
#ifndef PGRAFT_CODEC_H
#define PGRAFT_CODEC_H

#include "core/types.h"

typedef enum PgraftEntryType
{
	PGRAFT_ENTRY_CONFIG = 1,   /* a setting of the cluster */
	PGRAFT_ENTRY_MEMBER = 2,   /* name, port and incarnation of a member */
	PGRAFT_ENTRY_INTENT = 3,   /* a leader is about to promote */
	PGRAFT_ENTRY_RECORD = 4,   /* the leader has promoted */
	PGRAFT_ENTRY_LEADER = 5,   /* a leader's barrier is applied: an event only */
	PGRAFT_ENTRY_EVENT = 6,	   /* an event with no other effect */
	PGRAFT_ENTRY_REMOVED = 7,  /* a member left libraft's configuration: forget its name and incarnation */
	PGRAFT_ENTRY_TRANSFER = 8, /* names the candidate, which may promote even while failover is paused */
	PGRAFT_ENTRY_RECOVERED = 9 /* first entry of a group recreated from one server: its promotion history */
} PgraftEntryType;

typedef struct PgraftEntry
{
	PgraftEntryType type;
	int64_t at_ms;	 /* Unix time of the proposer, milliseconds */
	uint64_t term;	 /* the proposer's term (INTENT, RECORD: of the promotion) */
	int32_t node_id; /* the proposer (MEMBER, REMOVED, EVENT: the member concerned; TRANSFER: the candidate) */
	union
	{
		struct
		{
			char key[PGRAFT_NAME_SIZE];
			char value[PGRAFT_VALUE_SIZE];
		} config;
		PgraftMember member;
		struct
		{
			int n_entries; /* the server's full promotion history, oldest first, this promotion last */
			PgraftPromotion entries[PGRAFT_MAX_PROMOTIONS];
		} record; /* RECORD, RECOVERED */
		struct
		{
			int32_t type; /* PgraftEventType */
			char detail[PGRAFT_DETAIL_SIZE];
		} event;
		PgraftTransferCause cause; /* TRANSFER */
	} u;
} PgraftEntry;

/* Upper bound of an encoded entry, bytes. */
#define PGRAFT_ENTRY_MAX_SIZE (64 + PGRAFT_MAX_PROMOTIONS * 28)

/*
 * Returns the number of bytes written to buf, or 0 if the entry does not fit or a value is out of range.  The caller
 * trims a history that is too long to its newest entries.
 */
extern size_t pgraft_entry_encode(const PgraftEntry *entry, uint8_t *buf, size_t size);

/* Returns false, with a static reason in *why, unless buf is exactly one entry of a known version and type. */
extern bool pgraft_entry_decode(const uint8_t *buf, size_t size, PgraftEntry *entry, const char **why);

struct PgraftState;
extern size_t pgraft_snapshot_max_size(void);
extern size_t pgraft_snapshot_encode(const struct PgraftState *state, uint8_t *buf, size_t size);
extern bool pgraft_snapshot_decode(const uint8_t *buf, size_t size, struct PgraftState *state, const char **why);

extern uint32_t pgraft_crc32(const uint8_t *buf, size_t size);

#endif
