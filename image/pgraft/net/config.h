/*
 * config.h
 *	  What the process that runs the Raft member has set: who this server is, time limits, and the functions to call in that process.
 *
 * Set once, before anything else starts (consensus/consensus.h); all of net/ reads it and nobody changes it.
 */
#ifndef PGRAFT_CONFIG_H
#define PGRAFT_CONFIG_H

#include "core/cluster_spec.h"
#include "core/greeting.h"
#include "core/health.h"
#include "core/keys.h"
#include "core/request.h"
#include "core/state_machine.h"
#include "net/status.h"

/* What PostgreSQL's settings say where nobody has set them. */
#define PGRAFT_ELECTION_TIMEOUT_MS	 1000
#define PGRAFT_HEARTBEAT_INTERVAL_MS 50
#define PGRAFT_SNAPSHOT_THRESHOLD	 4096
#define PGRAFT_TRAILING_ENTRIES		 8192

typedef struct PgraftConsensusHooks
{
	void (*log)(const char *message);
	void (*warn)(const char *message);
	void (*fatal)(const char *message); /* must not return */
	void (*publish_status)(const PgraftRaftStatus *status);
	void (*publish_state)(const PgraftState *state);
	void (*proposal_done)(uint64_t ticket, bool committed);
	void (*publish_lease)(int64_t until_ms); /* whenever it changes; 0: none */
	void (*own_heartbeat)(
		PgraftHeartbeat
			*heartbeat); /* fill in promotion_term, flush_lsn, rejoin_node, oldest_lsn, and lag_bytes of progress */
	void (*request_done)(uint64_t ticket, const PgraftOutcome *outcome); /* once for each pgraft_consensus_request() */
	void (*want_barrier)(const PgraftBarrier *barrier); /* answered by pgraft_consensus_barrier_reached() */
	void (*want_switchover)(
		int32_t node_id);		   /* prepare the primary for it, then pgraft_consensus_transfer(); 0: given up */
	void (*lost)(const char *why); /* the Raft state is lost: stop the server, and its entry point repairs it */
	void (*describe_server)(PgraftServerFacts *server); /* all zero; NULL: there is no PostgreSQL */
} PgraftConsensusHooks;

typedef struct PgraftConsensusConfig
{
	char data_dir[PGRAFT_ADDRESS_SIZE * 3];
	PgraftIdentity self;
	uint64_t system_identifier; /* of PostgreSQL's data */
	PgraftClusterSpec initial_cluster;
	char listen_host[64];
	uint16_t listen_port;
	char health_host[64]; /* where it answers over HTTP (health/health.h) */
	uint16_t health_port; /* 0: nowhere */
	PgraftKeys keys;	  /* at the start; consensus/keys_in_use.c has those of now */
	const PgraftCrypto *crypto;
	unsigned election_timeout_ms;
	unsigned heartbeat_interval_ms;
	unsigned snapshot_threshold; /* entries */
	unsigned trailing_entries;
	bool stands_last; /* it cannot be promoted: after a leader's death the others stand for election first */
	int n_recover_entries; /* the promotion history of this server's data, oldest first, to form a new group from it; the caller's */
	const PgraftPromotion *recover_entries;
	PgraftConsensusHooks hooks;
} PgraftConsensusConfig;

extern const PgraftConsensusConfig *const pgraft_config;

/* The config is copied. */
extern void pgraft_config_set(const PgraftConsensusConfig *config);

/* End the member: "could not <what>: <why>".  Does not return. */
extern void pgraft_fatal(const char *what, const char *why);

/* The same with the text of an errno, unless that is 0. */
extern void pgraft_expect(const char *what, int rc);

#endif
