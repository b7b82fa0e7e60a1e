/*
 * policy.h
 *	  Who may stand, who promotes, whom to follow, when to stop: decisions as pure functions of what is known.
 *
 * Nothing outside this file may decide them.  The rules S1-S3, R1, R5-R7, R17 and R18 of safety.md are in here; the proof that
 * they keep acknowledged writes is a test on random schedules (test/extension/schedules).
 */
#ifndef PGRAFT_POLICY_H
#define PGRAFT_POLICY_H

#include "core/position.h"
#include "core/state_machine.h"
#include "core/types.h"

typedef struct PgraftVoter
{
	int32_t node_id;
	bool reachable; /* heard lately; true for the server itself */
	PgraftReport report;
} PgraftVoter;

/* What a server knows when it decides. */
typedef struct PgraftView
{
	int32_t self;		  /* node id */
	bool raft_known;	  /* false: its consensus worker does not run, or it is in no group */
	bool member;		  /* looked at only then: the worker is down, and the server was in a group when it was up */
	bool leader;		  /* Raft leader in current_term */
	bool barrier_applied; /* and its barrier entry of that term is applied */
	uint64_t current_term;
	bool in_recovery;
	uint64_t promoting_term; /* this run of the server was asked to promote for this term, 0 if not */
	uint64_t
		frozen_term; /* it streams from nobody of an older term, and has reported for this one; 0: not yet in this run */
	uint64_t following_term; /* of the promotion that it streams from, 0 if from none */
	bool lease_lost;		 /* as the primary: out for longer than a stall may last */
	int64_t stalled_ms;		 /* as a leader that accepts no commits: nothing has moved for so long (stall.h) */
	PgraftFit fit;			 /* of its data to the primary's history; looked at only when frozen and not following */
	int n_voters;
	const PgraftVoter *voters; /* those of the configuration, the server itself included, with its own report */
	const PgraftState *state;  /* the applied state */
} PgraftView;

typedef enum PgraftAction
{
	PGRAFT_WAIT = 0,		/* nothing to do: stream from nobody, accept no commit */
	PGRAFT_STAY,			/* go on with what is being done */
	PGRAFT_FREEZE,			/* stop streaming, durably, and report for term */
	PGRAFT_EXPECT,			/* node is being promoted: connect to it, and stream once it may be followed */
	PGRAFT_FOLLOW,			/* stream from node */
	PGRAFT_REJOIN,			/* node is the primary, and this data does not fit its history: see fit */
	PGRAFT_TRANSFER,		/* leader, but node must lead: transfer to it */
	PGRAFT_COMMIT_INTENT,	/* propose the intent of this promotion */
	PGRAFT_PROMOTE,			/* the intent of current_term is committed: promote */
	PGRAFT_AWAIT_PROMOTION, /* asked to promote, still in recovery */
	PGRAFT_COMMIT_RECORD,	/* promoted: propose the record */
	PGRAFT_SERVE,			/* the primary, record committed: set the synchronous names, accept commits when in force */
	PGRAFT_GIVE_UP,			/* leader that gets no further: say so in the log, and transfer leadership to node */
	PGRAFT_FENCE,			/* primary, or becoming it, without the right to: stop at once, come back as a standby */
	PGRAFT_DISCARD			/* promoted by hand: stop at once, and clone anew */
} PgraftAction;

typedef struct PgraftDecision
{
	PgraftAction action;
	int32_t
		node_id; /* EXPECT, FOLLOW, REJOIN: the primary; TRANSFER, MAKE_ROOM: to whom; otherwise the server itself or 0 */
	uint64_t
		term; /* FOLLOW, REJOIN, SERVE: of the promotion record; EXPECT, COMMIT_RECORD: of the promotion; FREEZE: to freeze for */
} PgraftDecision;

/* With stalled_ms = 0 it tells what is due, however long that has been so. */
extern PgraftDecision pgraft_decide(const PgraftView *view);

/*
 * A server goes on voting while its data is rewound or cloned, but two at once could leave nobody with whole data: so the primary lets one voter at
 * a time give up its own.  One that is at it says so in its reports, and the others wait; a spare's data counts for nobody, and it waits for no
 * longer than somebody else needs to stop.  current: who was let; it stays until that one has stopped, or has reported otherwise.  lasts: the same one
 * has been at it for long; then nobody waits for it without whom no commit can be confirmed.  Returns a node id, or 0.
 */
extern int32_t pgraft_grant_rejoin(const PgraftVoter *voters, int n_voters, const PgraftVoter *learners, int n_learners,
								   int32_t self, int32_t current, bool lasts);

/* May this server become a candidate?  Before the first record only node 1; afterwards every voter. */
extern bool pgraft_may_campaign(const PgraftState *state, int32_t self);

/* A promotion may take long for a good reason, such as replay. So not its duration counts, but the time without progress. */
typedef struct PgraftStall
{
	uint64_t term;	   /* that it leads */
	int32_t step;	   /* PgraftAction that is due */
	uint64_t position; /* that replay has reached */
	int64_t since_ms;  /* all of these are as they are */
} PgraftStall;

/* With each look at them; a term of 0: it does not lead, or accepts commits.  Returns for how long nothing has moved, ms. */
extern int64_t pgraft_stall_update(PgraftStall *stall, uint64_t term, int32_t step, uint64_t position, int64_t now_ms);

#endif
