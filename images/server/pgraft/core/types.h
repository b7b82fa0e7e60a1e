/*
 * types.h
 *	  The types that the entire extension shares: members, promotions, positions and events.
 *
 * No postgres.h and no uv.h here: core/ is compiled and tested alone.  WAL positions are plain 64-bit integers
 * (PostgreSQL's XLogRecPtr), timelines 32-bit (TimeLineID), terms 64-bit.
 *
 * Terms are numbered as users see them: the first election is term 1.  libraft's number is one higher, because it
 * writes a new cluster's configuration in a leaderless term 1 (docs/internals/decisions/0004).  Only net/ sees libraft's number.
 * Everything else, including log entries and files, uses ours.
 */
#ifndef PGRAFT_TYPES_H
#define PGRAFT_TYPES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PGRAFT_MAX_NODES		9
#define PGRAFT_NAME_SIZE		64	/* including the NUL */
#define PGRAFT_ADDRESS_SIZE		264 /* host:port, including the NUL */
#define PGRAFT_INCARNATION_SIZE 33	/* 16 random bytes in hex, and the NUL */
#define PGRAFT_VALUE_SIZE		256 /* a setting's value, including the NUL */
#define PGRAFT_DETAIL_SIZE		128 /* an event's detail, including the NUL */
#define PGRAFT_GROUP_SIZE		33	/* the Raft group's random id: 16 bytes in hex, and the NUL */
#define PGRAFT_MAX_PROMOTIONS	512 /* newest kept */
#define PGRAFT_MAX_EVENTS		128 /* newest kept */
#define PGRAFT_FIRST_TIMELINE	1	/* of all new data */

/* A member's attributes in the Raft log.  Its address and role are in libraft's configuration. */
typedef struct PgraftMember
{
	int32_t node_id; /* > 0 */
	uint16_t postgres_port;
	char name[PGRAFT_NAME_SIZE];
	char incarnation[PGRAFT_INCARNATION_SIZE]; /* identifies its data; "" while unknown */
} PgraftMember;

/*
 * One promotion: an intent while timeline is 0, and a record afterwards.  As an entry of a promotion history, it says
 * where timeline forked from its parent.
 */
typedef struct PgraftPromotion
{
	uint64_t term; /* the term of the leader that promoted; unique */
	int32_t node_id;
	uint32_t timeline; /* 0: intent without record */
	uint32_t parent;   /* the previous timeline */
	uint64_t fork_lsn; /* where it forked from parent; 0 while unknown */
} PgraftPromotion;

/* The end of a server's data.  Positions compare by term, then by LSN, and never by timeline (safety.md R1). */
typedef struct PgraftPosition
{
	uint64_t term; /* term of the last promotion that it has WAL of; 0: before the first */
	uint64_t lsn;  /* end of that WAL */
} PgraftPosition;

/* A report carries this many of the newest history entries. */
#define PGRAFT_REPORT_ENTRIES 8

/* A server's report of its data to the leader, sent once it has stopped streaming for that term (S2, R2, R3, R5). */
typedef struct PgraftReport
{
	uint64_t term;	   /* the term that it is frozen for; 0: no report */
	uint64_t end_lsn;  /* end of the valid WAL on its disk */
	bool incomplete;   /* this is only a last known position: counted, but never promoted (R3) */
	bool wants_rejoin; /* it must stop to have its data rewound or cloned */
	bool low_on_disk;  /* nearly full: a primary that runs out of space does not transfer to it (R21) */
	uint32_t slots;	   /* a preferred standby: hash of the logical slots of which it has a copy (R43); 0: none */
	int n_entries;
	PgraftPromotion entries[PGRAFT_REPORT_ENTRIES]; /* the end of its promotion history, oldest first */
} PgraftReport;

/* A member's progress.  Only the leader or primary knows it, and shares it in each heartbeat. */
typedef struct PgraftProgress
{
	int32_t node_id;
	uint64_t match_index; /* end of its Raft log */
	int64_t heard_ms;	  /* milliseconds since its last message; -1: never heard */
	int64_t lag_bytes;	  /* WAL that it has not flushed yet; -1: unknown, it does not stream */
} PgraftProgress;

/* The leader's state, sent with each heartbeat. */
typedef struct PgraftHeartbeat
{
	uint64_t term;
	uint64_t promotion_term; /* term of its promotion; 0 until it serves as primary */
	uint64_t flush_lsn;		 /* 0 unless it is the primary */
	int32_t rejoin_node;	 /* the server that may stop to rejoin; 0: none */
	uint64_t oldest_lsn;	 /* start of the WAL that it retains; 0 if unknown or not the primary */
	uint64_t commit_index;	 /* the leader's Raft commit index */
	int n_progress;
	PgraftProgress progress[PGRAFT_MAX_NODES];
} PgraftHeartbeat;

/* Why leadership is transferred.  It is OTHER unless a server is preferred (preference.h). */
typedef enum PgraftTransferCause
{
	PGRAFT_TRANSFER_OTHER = 0,
	PGRAFT_TRANSFER_MANUAL = 1,
	PGRAFT_TRANSFER_RETURN = 2
} PgraftTransferCause;

typedef enum PgraftEventType
{
	PGRAFT_EVENT_LEADER_ELECTED = 1,
	PGRAFT_EVENT_PROMOTION_STARTED = 2,
	PGRAFT_EVENT_PROMOTED = 3,
	PGRAFT_EVENT_MEMBER_CHANGED = 4, /* name, port or incarnation of a member */
	PGRAFT_EVENT_CONFIG_CHANGED = 5,
	PGRAFT_EVENT_MEMBER_ADDED = 6, /* a voter from now on */
	PGRAFT_EVENT_MEMBER_REMOVED = 7,
	PGRAFT_EVENT_TRANSFER = 8, /* a transfer was requested */
	PGRAFT_EVENT_RECOVERED = 9,
	/* events of a single server, which are also shared through the log */
	PGRAFT_EVENT_STEPPED_DOWN = 10,
	PGRAFT_EVENT_FENCED = 11,
	PGRAFT_EVENT_MAJORITY_LOST = 12,
	PGRAFT_EVENT_WORKER_STARTED = 13,
	PGRAFT_EVENT_GAVE_UP = 14 /* an elected server that could not accept commits: its detail says why */
} PgraftEventType;

typedef struct PgraftEvent
{
	int64_t at_ms; /* Unix time, milliseconds, of the server that proposed it */
	uint64_t term;
	int32_t node_id;
	int32_t type; /* PgraftEventType; unknown ones of later versions are kept */
	char detail[PGRAFT_DETAIL_SIZE];
} PgraftEvent;

#endif
