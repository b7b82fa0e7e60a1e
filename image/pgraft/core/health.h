/*
 * health.h
 *	  What is answered over HTTP: paths and status codes as Patroni has them, a stream of this server's roles, and metrics.
 *
 * Pure: everything that an answer says is in PgraftHealth.  docs/health.md is the page for users.
 */
#ifndef PGRAFT_HEALTH_H
#define PGRAFT_HEALTH_H

#include "core/http_request.h"
#include "core/server_role.h"
#include "core/state_machine.h"
#include "core/text_writer.h"
#include "core/types.h"

/* What the process around the Raft member says of its PostgreSQL. */
typedef struct PgraftServerFacts
{
	bool present; /* false: pgraft-voter runs in its place, and nothing else here is known */
	bool running; /* sessions are let in, for reads at least */
	bool in_recovery;
	PgraftServerRole role;
	bool writable; /* a commit of this moment would be accepted: it holds the lease, and commits are open */
	bool sync_in_force;
	bool replay_paused;
	uint64_t written_lsn;	/* end of the WAL on its disk */
	uint64_t replayed_lsn;	/* in recovery */
	int64_t replayed_at_ms; /* in recovery: when the newest transaction of it was committed, Unix time; 0: none yet */
	int64_t started_ms;		/* Unix time */
	int version;			/* 170006 */
	const char *extension_version;
} PgraftServerFacts;

typedef struct PgraftHealthMember
{
	int32_t node_id;
	char address[PGRAFT_ADDRESS_SIZE]; /* of Raft */
	bool voter;
	bool heard;		   /* lately, by this server or by the leader */
	bool wants_rejoin; /* its data has to be made anew first */
	int64_t lag_bytes; /* WAL of the primary that it has not flushed yet; -1: it does not stream, or nobody knows */
} PgraftHealthMember;

typedef struct PgraftHealth
{
	const char *name; /* of this server */
	int32_t node_id;
	uint64_t system_identifier;
	PgraftServerFacts server;

	/* of Raft */
	uint64_t term;
	int32_t leader_id;	  /* 0: none known */
	int32_t primary_id;	  /* the leader, once it serves a promotion of this term; 0: none known */
	uint64_t primary_lsn; /* that it has flushed, as of its newest heartbeat; 0: not known */
	bool quorum;
	uint64_t elections;
	int64_t lease_ms; /* that is left of it */
	int n_members;
	PgraftHealthMember members[PGRAFT_MAX_NODES];
	const PgraftState *state;

	/* as this server remembers it */
	int64_t now_ms;			 /* Unix time */
	int64_t unsafe_ms;		 /* since a failover was safe last (availability.h) */
	int64_t outage_ms;		 /* of the last outage that this server has ended */
	int64_t outage_began_ms; /* Unix time; 0: it has ended none */
} PgraftHealth;

/* The line of the stream of roles, and the empty line behind it. */
extern void pgraft_write_role_event(PgraftText *text, const PgraftHealth *health);

typedef struct PgraftHttpResponse
{
	int status;
	const char *type; /* of the body; NULL: there is none */
	bool streams;	  /* roles follow, for as long as the connection lasts */
} PgraftHttpResponse;

/* body is begun, and gets what a GET is answered with. */
extern PgraftHttpResponse pgraft_health_respond(const PgraftHealth *health, const PgraftHttpRequest *request,
												PgraftText *body);

#endif
