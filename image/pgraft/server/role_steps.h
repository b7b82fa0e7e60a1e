/*
 * role_steps.h
 *	  The steps that core/policy.c names, each idempotent: it is asked for again in every iteration until the view has changed.
 */
#ifndef PGRAFT_ROLE_STEPS_H
#define PGRAFT_ROLE_STEPS_H

#include "access/xlogdefs.h"

#include "server/history.h"
#include "server/rejoin.h"
#include "server/shared.h"

typedef enum PgraftSwitchoverStage
{
	PGRAFT_SWITCHOVER_DRAIN = 1,   /* commits under way are confirmed */
	PGRAFT_SWITCHOVER_END_STREAMS, /* but that of the server that takes over */
	PGRAFT_SWITCHOVER_CATCH_UP,	   /* that one gets the rest */
	PGRAFT_SWITCHOVER_ASKED,	   /* Raft's leadership is transferred */
	PGRAFT_SWITCHOVER_GIVEN_UP
} PgraftSwitchoverStage;

/* The way of leadership to another server (switchover.c). */
typedef struct PgraftSwitchover
{
	int32_t to;	 /* 0: none */
	uint64 wish; /* that it follows: the same server may be named again */
	PgraftSwitchoverStage stage;
	int64_t since_ms; /* began, or was asked for */
	XLogRecPtr end;	  /* that the server that takes over has to have */
} PgraftSwitchover;

/* What the role worker knows in one iteration; the steps change role, report, chain and former. */
typedef struct PgraftTick
{
	PgraftRaftStatus raft;
	PgraftState state;
	uint64 state_generation;
	PgraftRoleStatus role;
	int n_voters;
	PgraftVoter voters[PGRAFT_MAX_NODES];
	int n_learners;
	PgraftVoter learners[PGRAFT_MAX_NODES]; /* members that do not vote */
	PgraftReport report;					/* of this server's data, for role.frozen_term */
	PgraftHistory history;					/* as on disk */
	bool fork_unsaved;						/* of the last link: the file does not have it yet */
	PgraftRejoin former;					/* role.incomplete: what the data that is gone was worth */
	uint64 fit_term;						/* of the promotion that fit was computed for */
	PgraftFit fit;
	bool wal_is_gone;	 /* that its data would need from the primary */
	int64_t followed_ms; /* since when it follows whom it follows */
	int64_t
		whole_ms; /* since when its new data is complete, though it still streams under another name; 0: it is not */
	XLogRecPtr wal_end;		   /* when it froze last; 0: not in this run of the worker */
	int64_t tidied_ms;		   /* when the primary looked at its WAL, streams and slots last */
	bool proposal_settled;	   /* no proposal of ours is under way */
	int64_t asked_transfer_ms; /* when a transfer was asked for last */
	int64_t lease_good_ms;	   /* until when the lease was good, or when it was first asked for */
	int64_t fenced_ms;		   /* since when this server is no longer the primary; 0: it is, or never was */
	bool stopping;			   /* the postmaster was told to stop */
	bool hurries;			   /* something is under way that nobody wakes us for */
	PgraftBarrier barrier;	   /* that is wanted */
	uint64 barrier_reached;	   /* ticket */
	uint64 barrier_ticket;	   /* that barrier_end is for */
	XLogRecPtr barrier_end;
	int64_t granted_ms;	   /* since when role.rejoin_node is who it is */
	int32_t switchover_to; /* wanted; 0: nobody */
	uint64 switchover_serial;
	PgraftSwitchover switchover;
	int64_t fled_ms;			   /* when leadership was asked away for want of room last */
	bool patient;				   /* a stream would end again for want of room, as often as it is begun */
	int64_t slotless_ms;		   /* when a slot could not be made last; 0: never */
	uint64 kept_wal_term;		   /* of the promotion since which WAL is kept for servers that do not stream */
	uint64 serving_term;		   /* of the promotion since which this server serves */
	bool checkpoint_owed;		   /* that promotion has no checkpoint yet from which others can be rewound */
	int64_t checkpoint_ms;		   /* none is made for those that come back before this */
	PgraftAction due;			   /* what there was to do, had it not lasted */
	int64_t stalled_ms;			   /* as a leader that accepts no commits: nothing has moved for so long */
	char cause[PGRAFT_VALUE_SIZE]; /* of that; "": not told yet */
	int64_t cause_ms;			   /* when it was looked for last */
	uint64_t gave_up_term;		   /* newest term in which this server gave up leadership */
	int64_t gave_up_ms;
} PgraftTick;

/* role_view.c */
extern void pgraft_role_look(PgraftTick *tick);
extern PgraftDecision pgraft_role_decide(PgraftTick *tick);

/* standby_steps.c */
extern void pgraft_step_wait(PgraftTick *tick);
extern void pgraft_step_freeze(PgraftTick *tick, uint64_t term);
extern void pgraft_step_expect(PgraftTick *tick, int32_t node_id, uint64_t term);
extern void pgraft_step_follow(PgraftTick *tick, int32_t node_id, uint64_t term);

/* Stream from nobody, and let nobody's confirmation count.  Returns the generation of that setting. */
extern int pgraft_stand_alone(PgraftTick *tick);

/* shutdown_steps.c */
extern void pgraft_step_rejoin(PgraftTick *tick, int32_t node_id, uint64_t term);
extern void pgraft_step_drop_unused_entries(PgraftTick *tick, XLogRecPtr end);
extern void pgraft_step_fence(PgraftTick *tick);
extern void pgraft_step_discard(PgraftTick *tick);

/* make_room.c: names in role.message what keeps a leader from accepting commits, once that lasts; and gives up leadership. */
extern void pgraft_tell_stall(PgraftTick *tick);
extern void pgraft_step_make_room(PgraftTick *tick, int32_t node_id, uint64_t term);

/* primary_steps.c */
/* Nothing while an earlier proposal is under way. */
extern void pgraft_propose(PgraftTick *tick, const PgraftEntry *entry);
extern void pgraft_step_transfer(PgraftTick *tick, int32_t node_id);
extern void pgraft_step_commit_intent(PgraftTick *tick, uint64_t term);
extern void pgraft_step_promote(PgraftTick *tick, uint64_t term);
extern void pgraft_step_await_promotion(void);
extern void pgraft_step_commit_record(PgraftTick *tick, uint64_t term);
/* For the streams of the other members: they are there before they are needed (safety.md R10). */
extern void pgraft_make_slots(PgraftTick *tick);
/* On a standby: what its primary keeps for members that are away. */
extern void pgraft_keep_wal_as_primary(const PgraftTick *tick);
extern void pgraft_step_serve(PgraftTick *tick, uint64_t term);

/* archive_debt.c: on a new primary, with its timeline. */
extern void pgraft_owe_archive(TimeLineID current);

/* The segment in which timeline parent ends, at fork. */
extern void pgraft_keep_fork_segment(TimeLineID parent, XLogRecPtr fork);

/* barrier.c: once the setting of this iteration is in force or not.  true: it has to be looked at again soon. */
extern bool pgraft_step_barrier(PgraftTick *tick);

/* switchover.c: the same; and everything goes on as it did before. */
extern bool pgraft_step_prepare_switchover(PgraftTick *tick);
extern void pgraft_switchover_end(void);

/* checkpoints.c: on the primary, for those that come back; and on a standby. */
extern void pgraft_step_checkpoint(PgraftTick *tick, uint64_t term);
extern void pgraft_step_restartpoint(PgraftTick *tick);

/* raised_limits.c: on a standby. */
extern void pgraft_step_raise_limits(void);

/* upkeep.c: the lags of the standbys, and now and then what members that are gone have left. */
extern void pgraft_step_upkeep(PgraftTick *tick);

/* room.c: on every server; and on the primary. */
extern void pgraft_watch_room(PgraftTick *tick);
extern void pgraft_step_flee(PgraftTick *tick);

/* Accept no commits from now on, for this reason; it is logged when it is new. */
extern void pgraft_refuse_commits(PgraftTick *tick, const char *message);

/* fit.c: how this server's data fits the history of the newest record; only when frozen. */
extern PgraftFit pgraft_compute_fit(PgraftTick *tick);

/* Streaming begins with the segment that position is in: does the primary of term no longer have it? */
extern bool pgraft_wal_is_gone(const PgraftTick *tick, uint64_t term, XLogRecPtr position);

/* How far the pages go of data that was rewound or copied. */
extern XLogRecPtr pgraft_new_data_end(const PgraftRejoin *former);

#endif
