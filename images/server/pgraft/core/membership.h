/*
 * membership.h
 *	  Decides the next step of a membership change, as a pure function of the leader's view (safety.md R4, R13, R14).
 *
 * Each step follows from libraft's configuration, the replicated state and the servers' own reports, so a new leader
 * resumes where the last one stopped.  A new server is first a learner (libraft's "spare": in the configuration, but
 * sent no log).  It is then invited to create its Raft state, becomes a Raft standby (sent the log), and then a voter.
 * A report replica stays a Raft standby (R44).
 */
#ifndef PGRAFT_MEMBERSHIP_H
#define PGRAFT_MEMBERSHIP_H

#include "core/request.h"
#include "core/state_machine.h"
#include "core/types.h"

typedef enum PgraftMemberRole
{
	PGRAFT_LEARNER = 1,
	PGRAFT_STANDBY,
	PGRAFT_VOTER
} PgraftMemberRole;

/* A server of libraft's configuration. */
typedef struct PgraftServer
{
	int32_t node_id;
	char address[PGRAFT_ADDRESS_SIZE];
	PgraftMemberRole role;
	bool reachable;		  /* heard from recently; true for the leader itself */
	uint64_t match_index; /* end of its Raft log, as far as this leader knows */
	int64_t lag_bytes;	  /* WAL of the primary that it has not flushed yet; -1: it does not stream */
	bool wants_rejoin;	  /* its data has to be rewound or cloned first */
	bool hung;			  /* it says so itself (safety.md R36) */
} PgraftServer;

/* The leader's observations of a server, which need not be a member. */
typedef struct PgraftSeen
{
	bool fresh; /* it reported recently; otherwise the next five fields are invalid */
	bool formed;
	bool report_replica;
	bool same_group; /* also true if it does not know its group's id yet */
	uint64_t system_identifier;
	char incarnation[PGRAFT_INCARNATION_SIZE];
	char address[PGRAFT_ADDRESS_SIZE];	  /* address of the connection to it; "": not connected */
	char advertised[PGRAFT_ADDRESS_SIZE]; /* address that it advertises; "": not known yet */
	char refusal[PGRAFT_DETAIL_SIZE];	  /* why the connection failed; "": unknown */
	int64_t orphaned_ms; /* how long this leader has seen it in the state but not in the configuration */
} PgraftSeen;

typedef enum PgraftChangeKind
{
	PGRAFT_CHANGE_NONE = 0,
	PGRAFT_CHANGE_ADD,
	PGRAFT_CHANGE_REMOVE
} PgraftChangeKind;

typedef struct PgraftChange
{
	PgraftChangeKind kind;
	int32_t node_id;
	char address[PGRAFT_ADDRESS_SIZE]; /* ADD */
	bool asked;						   /* a user requested it; otherwise it is an automatic repair */
	int64_t deadline_ms; /* requested ADD: the server must respond by then; renewed on contact once it is added */
} PgraftChange;

typedef struct PgraftMembershipView
{
	int64_t now_ms;
	int32_t self;
	uint64_t system_identifier;
	bool settled; /* R14: serves in this term, the configuration is committed, and no proposal is in flight */
	bool quorum;  /* a majority of the voters answers */
	uint64_t configuration_index; /* index of the committed configuration */
	uint64_t barrier_index;		  /* R13: the configuration under which the newest barrier was reached; 0: none */
	int32_t barrier_node;		  /* the newcomer that has reached it too; 0: none */
	int n_servers;
	PgraftServer servers[PGRAFT_MAX_NODES];
	PgraftSeen seen[PGRAFT_MAX_NODES + 1]; /* by node id */
	const PgraftState *state;
} PgraftMembershipView;

typedef enum PgraftStepKind
{
	PGRAFT_STEP_NONE = 0,		/* wait */
	PGRAFT_STEP_CONNECT,		/* to the address of the change */
	PGRAFT_STEP_FORGET_MEMBER,	/* commit the removal of its name and incarnation */
	PGRAFT_STEP_ADD,			/* add it as a learner, after forgetting any earlier member with that id */
	PGRAFT_STEP_INVITE,			/* invite it to create its Raft state */
	PGRAFT_STEP_ASSIGN_STANDBY, /* start sending it the log */
	PGRAFT_STEP_WANT_BARRIER,	/* request a barrier in the current configuration, including a future voter */
	PGRAFT_STEP_ASSIGN_VOTER,
	PGRAFT_STEP_REMOVE,
	PGRAFT_STEP_DONE, /* the change is complete */
	PGRAFT_STEP_FAIL  /* the change failed; see outcome */
} PgraftStepKind;

typedef struct PgraftStep
{
	PgraftStepKind kind;
	int32_t node_id;	   /* the server to change; WANT_BARRIER: the newcomer, or 0 */
	PgraftOutcome outcome; /* FAIL */
} PgraftStep;

/* How long a server that is being added has to respond. */
#define PGRAFT_CONTACT_TIMEOUT_MS 10000

/* How long the member entry is kept for a server that was removed because it lost its state. */
#define PGRAFT_ORPHAN_MS 60000

/* Returns the next step of a change.  Only a requested change can FAIL; a repair waits instead. */
extern PgraftStep pgraft_membership_step(const PgraftMembershipView *view, const PgraftChange *change);

/* Returns a repair that can make progress now, or a change of kind NONE. */
extern PgraftChange pgraft_membership_repair(const PgraftMembershipView *view);

extern const PgraftServer *pgraft_view_server(const PgraftMembershipView *view, int32_t node_id);

/* Without node_id, would a majority of the remaining voters be reachable and streaming from this leader? */
extern bool pgraft_majority_without(const PgraftMembershipView *view, int32_t node_id);

#endif
