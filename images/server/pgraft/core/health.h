/*
 * health.h
 *	  The HTTP endpoints: Patroni's paths and status codes, a stream of role changes, and metrics.
 *
 * A response is a pure function of PgraftHealth and the request.  docs/reference/health.md describes the endpoints for users.
 */
#ifndef PGRAFT_HEALTH_H
#define PGRAFT_HEALTH_H

#include "core/http_request.h"
#include "core/reach.h"
#include "core/server_role.h"
#include "core/state_machine.h"
#include "core/text_writer.h"
#include "core/types.h"

/* The state of PostgreSQL, as reported by the process that hosts the Raft member. */
typedef struct PgraftServerFacts
{
	bool present; /* false: pgraft-voter runs instead, and the other fields are unknown */
	bool running; /* accepts sessions, at least read-only ones */
	bool removed; /* refuses applications, because it is no longer a member */
	bool in_recovery;
	PgraftServerRole role;
	bool writable; /* would accept a commit now: it holds the lease, and the commit gate is open */
	bool sync_in_force;
	bool replay_paused;
	uint64_t written_lsn;	/* end of the WAL on its disk */
	uint64_t replayed_lsn;	/* in recovery */
	int64_t replayed_at_ms; /* in recovery: commit time of the last replayed transaction, Unix time; 0: none */
	int64_t started_ms;		/* Unix time */
	int version;			/* 170006 */
	const char *extension_version;
	uint32_t transaction_age; /* transactions since the oldest that a database may have unfrozen */
} PgraftServerFacts;

/* What the entry point has measured (node/loop/gauges.sh).  Zero: unknown. */
typedef struct PgraftGauges
{
	int64_t free_bytes; /* of the data's disk; known if size_bytes is */
	int64_t size_bytes;
	int64_t certificate_from; /* Unix time, in seconds */
	int64_t certificate_until;
} PgraftGauges;

typedef struct PgraftHealthMember
{
	int32_t node_id;
	char address[PGRAFT_ADDRESS_SIZE]; /* Raft address */
	bool voter;
	bool heard;		   /* this server or the leader heard from it recently */
	bool wants_rejoin; /* its data must be rewound or cloned first */
	int64_t lag_bytes; /* primary's WAL that it has not flushed yet; -1: not streaming, or unknown */
} PgraftHealthMember;

typedef struct PgraftHealth
{
	const char *name; /* of this server */
	int32_t node_id;
	bool report_replica; /* by its settings; a recovery may have given it a vote */
	uint64_t system_identifier;
	PgraftServerFacts server;
	PgraftGauges gauges;

	/* Raft state */
	uint64_t term;
	int32_t leader_id;	  /* 0: none known */
	int32_t primary_id;	  /* the leader, once it serves a promotion of this term; 0: none known */
	uint64_t primary_lsn; /* flush position in the primary's last heartbeat; 0: unknown */
	bool quorum;
	uint64_t elections;
	int64_t lease_ms; /* remaining time of the lease */
	int n_members;
	PgraftHealthMember members[PGRAFT_MAX_NODES];
	const PgraftState *state;
	PgraftPicture picture;

	/* measured by this server */
	int64_t now_ms;			 /* Unix time */
	int64_t unsafe_ms;		 /* time since failover was last safe (availability.h) */
	int64_t outage_ms;		 /* length of the last outage that this server ended */
	int64_t outage_began_ms; /* its start, Unix time; 0: no outage yet */
} PgraftHealth;

/* Writes the server's role as one server-sent event, including the empty line that ends it. */
extern void pgraft_write_role_event(PgraftText *text, const PgraftHealth *health);

/* Writes the broken and unchecked links as JSON.  Uses only the members' ids and addresses, state and picture. */
extern void pgraft_write_network(PgraftText *text, const PgraftHealth *health);

typedef struct PgraftHttpResponse
{
	int status;
	const char *type; /* Content-Type; NULL: no body */
	bool streams;	  /* role events follow until the connection closes */
} PgraftHttpResponse;

/* Routes the request, and appends the body that a GET would receive.  The caller has initialized body. */
extern PgraftHttpResponse pgraft_health_respond(const PgraftHealth *health, const PgraftHttpRequest *request,
												PgraftText *body);

#endif
