/*
 * policy.h
 *	  The failover policy: when a server campaigns, promotes, follows or stops, as pure functions of its view.
 *
 * These decisions are made nowhere else.  They implement S1-S3, R1, R5-R7, R17 and R18 of safety.md.  Random schedules
 * (test/extension/schedules) test that they preserve acknowledged writes.
 */
#ifndef PGRAFT_POLICY_H
#define PGRAFT_POLICY_H

#include "core/position.h"
#include "core/reach.h"
#include "core/state_machine.h"
#include "core/types.h"

typedef struct PgraftVoter
{
	int32_t node_id;
	bool reachable; /* heard from recently; true for the server itself */
	bool cut_off;	/* pgraft_is_cut_off() from this server */
	PgraftReport report;
} PgraftVoter;

/* What a primary has heard from its standbys. */
typedef struct PgraftConfirmations
{
	int64_t missing_ms;					 /* WAL has waited this long without a majority getting any further */
	bool any;							 /* a majority has had this primary's WAL at some time */
	bool streamed[PGRAFT_MAX_NODES + 1]; /* by node id: it has streamed with complete data since the promotion */
} PgraftConfirmations;

/* The input of a decision. */
typedef struct PgraftView
{
	int32_t self;		  /* node id */
	bool raft_known;	  /* false: the consensus worker is down, or the server is in no group */
	bool member;		  /* if !raft_known: the server was in a group when the worker last ran */
	bool leader;		  /* Raft leader in current_term */
	bool barrier_applied; /* and its barrier entry of that term is applied */
	uint64_t current_term;
	bool in_recovery;
	uint64_t promoting_term; /* term for which promotion was requested since PostgreSQL started; 0: none */
	uint64_t frozen_term;	 /* term it has reported for, after ending older streams; 0: none since the start */
	uint64_t following_term; /* term of the primary that it streams from; 0: none */
	bool lease_lost;		 /* primary: the lease has been expired for longer than a stall may last */
	int64_t stalled_ms;		 /* leader that accepts no commits: time without progress (PgraftStall) */
	int64_t leading_ms;		 /* leader: time since its election */
	unsigned sync_ms;		 /* how long a sync of its disk takes */
	PgraftFit fit;			 /* how its data fits the primary's history; used when frozen and not following */
	PgraftConfirmations confirmations;
	int n_voters;
	const PgraftVoter *voters; /* all voters in the configuration, including this server and its report */
	const PgraftState *state;  /* the applied state */
	const PgraftPicture *picture;
} PgraftView;

typedef enum PgraftAction
{
	PGRAFT_WAIT = 0,		/* do not stream, and accept no commits */
	PGRAFT_STAY,			/* change nothing */
	PGRAFT_FREEZE,			/* stop streaming, durably, and report for term */
	PGRAFT_EXPECT,			/* node is being promoted: connect to it, and stream once it may be followed */
	PGRAFT_FOLLOW,			/* stream from node */
	PGRAFT_REJOIN,			/* node is the primary, and this data does not fit its history: see fit */
	PGRAFT_TRANSFER,		/* transfer leadership to node */
	PGRAFT_COMMIT_INTENT,	/* propose the intent of this promotion */
	PGRAFT_PROMOTE,			/* the intent of current_term is committed: promote */
	PGRAFT_AWAIT_PROMOTION, /* asked to promote, still in recovery */
	PGRAFT_COMMIT_RECORD,	/* promoted: propose the record */
	PGRAFT_SERVE,			/* record committed: set the synchronous standbys, accept commits once in force */
	PGRAFT_GIVE_UP,			/* stalled leader: log an event, and transfer leadership to node */
	PGRAFT_FENCE,			/* may not be or become primary: stop immediately, and restart as a standby */
	PGRAFT_DISCARD			/* promoted by hand: stop immediately, and clone the data */
} PgraftAction;

typedef struct PgraftDecision
{
	PgraftAction action;
	int32_t node_id; /* EXPECT, FOLLOW, REJOIN: the primary; TRANSFER, GIVE_UP: the candidate; else self or 0 */
	uint64_t term;	 /* FOLLOW, REJOIN, SERVE, EXPECT, COMMIT_RECORD: the promotion's; FREEZE: the new term */
} PgraftDecision;

/* Returns the next action.  With stalled_ms = 0 that is the regular step, never GIVE_UP. */
extern PgraftDecision pgraft_decide(const PgraftView *view);

/*
 * Has the picture yet to show that standby can follow primary?  A broken link reads as unknown for some seconds after a
 * restart, which is just when a standby asks to rejoin.  False if one of the two has no row.
 */
extern bool pgraft_is_cut_off(const PgraftPicture *picture, int32_t standby, int32_t primary);

/*
 * Returns the node that may rewind or clone its data now, or 0.
 *
 * A server keeps voting during a rejoin, but two concurrent rejoins could leave no server with complete data.  So the
 * primary admits one voter at a time, and the others wait while that voter reports a rejoin in progress.  A learner's
 * data does not count, so a learner waits only while another server is stopping.
 *
 * current is the node admitted last.  It keeps the grant until it has stopped or withdrawn its request.  overdue means
 * that its rejoin is taking long: voters that are needed to confirm commits then stop waiting for it.
 */
extern int32_t pgraft_grant_rejoin(const PgraftVoter *voters, int n_voters, const PgraftVoter *learners, int n_learners,
								   int32_t self, int32_t current, bool overdue);

/* May this server start an election?  Only the lowest voter may before the first record, and every voter afterwards. */
extern bool pgraft_may_campaign(const PgraftState *state, int32_t self, int32_t lowest_voter_id);

/*
 * Tracks an elected server's progress towards accepting commits.  A promotion can take long for a good reason, such as
 * replaying much WAL, so a stall is measured from the last progress.
 */
typedef struct PgraftStall
{
	uint64_t term;	   /* the term that it leads */
	int32_t step;	   /* the pending PgraftAction */
	uint64_t position; /* the replay position */
	int64_t since_ms;  /* when one of these last changed */
} PgraftStall;

/* Returns the milliseconds without progress.  Pass term 0 if the server does not lead, or accepts commits. */
extern int64_t pgraft_stall_update(PgraftStall *stall, uint64_t term, int32_t step, uint64_t position, int64_t now_ms);

/* R25: the time without progress after which the leader of term gives up. */
extern int64_t pgraft_stall_timeout(const PgraftState *state, uint64_t term, unsigned sync_ms);

/* Does the log have the event that the leader of term gave up? */
extern bool pgraft_leader_gave_up(const PgraftState *state, uint64_t term);

#endif
