/*
 * shared.h
 *	  The one struct in shared memory, and the wake-up of the consensus worker.
 *
 * One lock; fields are grouped by who writes them.  Take, copy, release, then report.  The consensus worker sleeps in
 * its libuv loop, so it is woken through an eventfd made before the fork; the role worker sleeps on its latch.
 */
#ifndef PGRAFT_SHARED_H
#define PGRAFT_SHARED_H

#include "port/atomics.h"
#include "storage/condition_variable.h"
#include "storage/latch.h"
#include "storage/lwlock.h"

#include "core/hang.h"
#include "core/policy.h"
#include "core/request.h"
#include "core/return_policy.h"
#include "core/state_machine.h"
#include "net/status.h"
#include "server/counter_sweep.h"

typedef struct PgraftRoleStatus
{
	PgraftAction action;
	int32_t node_id;		 /* of the decision */
	uint64_t promoting_term; /* term for which this run of the server began to promote */
	uint64_t frozen_term;	 /* term for which it stopped streaming and made its report */
	uint64_t following_term; /* promotion that it follows as a standby */
	uint64_t hurried_term;	 /* promotion whose first checkpoint it has hurried (R19) */
	bool incomplete;		 /* its data has not caught up after a rejoin (safety.md R3) */
	bool low_on_disk;		 /* the file system of pg_wal is nearly full (R21) */
	bool awaits_reports;	 /* a report replica does not stream, because its replay waits (R44) */
	bool sync_in_force;
	int32_t rejoin_node;			 /* primary: the server that may stop to rejoin, 0: none */
	uint64_t oldest_lsn;			 /* primary: start of its oldest WAL, refreshed periodically */
	PgraftReturn preferred_return;	 /* primary: how far the return to a preferred server is */
	char message[PGRAFT_VALUE_SIZE]; /* why it cannot perform its role; "" if it can */
} PgraftRoleStatus;

/* Settings that only the role worker sets (role_settings.h). */
typedef enum PgraftGuarded
{
	PGRAFT_GUARDED_SYNC, /* synchronous_standby_names */
	PGRAFT_GUARDED_CONNINFO,
	PGRAFT_GUARDED_SLOT,
	PGRAFT_N_GUARDED
} PgraftGuarded;

/* How far a process is with a commit (commit_hold.h). */
typedef enum PgraftCommitStage
{
	PGRAFT_COMMIT_NONE = 0,
	PGRAFT_COMMIT_WAITS,	/* held, before its record is written */
	PGRAFT_COMMIT_UNDER_WAY /* until the outcome is known */
} PgraftCommitStage;

/* What each process publishes about itself; 0: nothing. */
typedef struct PgraftProcess
{
	pg_atomic_uint64 sync;		  /* walsender: hash of the synchronous_standby_names that it applies (R12) */
	pg_atomic_uint64 member;	  /* walsender: hash of the name under which it confirms (R10) */
	pg_atomic_uint32 commit;	  /* PgraftCommitStage */
	pg_atomic_uint32 application; /* session of an application: its pid (removal.h) */
} PgraftProcess;

/* State of a request to the leader (mailbox.h). */
typedef enum PgraftMailboxState
{
	PGRAFT_MAILBOX_FREE = 0,
	PGRAFT_MAILBOX_POSTED,	  /* not yet seen by the consensus worker */
	PGRAFT_MAILBOX_TAKEN,	  /* by the consensus worker, which will answer */
	PGRAFT_MAILBOX_ABANDONED, /* after it was taken: the consensus worker frees it */
	PGRAFT_MAILBOX_DONE,	  /* the outcome is ready for the owner */
	PGRAFT_MAILBOX_READ		  /* by the owner; reusable, but the client may not have the reply yet */
} PgraftMailboxState;

typedef struct PgraftMailbox
{
	PgraftMailboxState state;
	uint64 ticket; /* unique in this run of the server */
	ProcNumber proc;
	pid_t pid;
	Latch *latch;
	PgraftRequest request;
	PgraftOutcome outcome;
	bool settled; /* has an outcome, but waits for the log to be applied up to its index */
} PgraftMailbox;

/* The backends' mailboxes come first, then one for each purpose of the role worker. */
#define PGRAFT_CLIENT_MAILBOXES	  8
#define PGRAFT_EVENT_MAILBOX	  PGRAFT_CLIENT_MAILBOXES		/* event_queue.c */
#define PGRAFT_SWITCHOVER_MAILBOX (PGRAFT_CLIENT_MAILBOXES + 1) /* disk_space.c */
#define PGRAFT_RETURN_MAILBOX	  (PGRAFT_CLIENT_MAILBOXES + 2) /* preferred_return.c */
#define PGRAFT_MAILBOXES		  (PGRAFT_CLIENT_MAILBOXES + 3)

/* Capacity for events that the role worker has not saved yet (event_queue.h). */
#define PGRAFT_NOTES 16

/* How many stopped workers of subscriptions can leave a note of the room that they need. */
#define PGRAFT_AWAITED_ROOMS 64

/* Replication lag of a streaming standby. */
typedef struct PgraftLag
{
	int32_t node_id;
	int64_t lag_bytes; /* WAL that it has not flushed yet; -1 while it is incomplete */
} PgraftLag;

/* WAL receivers that ended with an error of their own (wal_receiver.h). */
typedef struct PgraftStreamFailures
{
	uint32 count;
	bool wal_missing;			  /* the last error: the primary cannot read the WAL that was asked for */
	char last[PGRAFT_VALUE_SIZE]; /* the first line of its message, in ASCII */
} PgraftStreamFailures;

typedef struct PgraftShared
{
	LWLock *lock;

	/* written by the consensus worker */
	pid_t consensus_pid;
	PgraftRaftStatus raft;
	int64 confirmed_ms; /* when it last had a quorum (removal.h); 0: not since the server started */
	PgraftState state;
	uint64 state_generation;
	uint64 proposal_settled; /* ticket of the newest settled proposal */
	uint64 form_settled;
	bool form_ok;
	char form_error[PGRAFT_VALUE_SIZE];
	PgraftBarrier barrier;	  /* ticket 0: none is wanted */
	uint64 switchover_serial; /* counts the changes of switchover_to */
	int32_t switchover_to;	  /* candidate to prepare for, before setting transfer_to; 0: none */
	PgraftPart hung_part;	  /* why this server hangs (hang_watch.h) */

	/* written by the consensus worker, read without the lock (room_watch.c) */
	pg_atomic_uint32 rooms_version;
	PgraftRooms rooms[2];
	pg_atomic_uint64 above_floor;	  /* signed bytes, on the fullest disk that the majority needs */
	pg_atomic_uint64 last_room_since; /* the end of WAL when that disk reached its last room; 0: it has more */

	/* written by a subscription's worker for its successor, without the lock (room_workers.c) */
	pg_atomic_uint64 awaited_rooms[PGRAFT_AWAITED_ROOMS];

	/* written by the role worker */
	pid_t role_pid;
	Latch *role_latch;
	PgraftRoleStatus role;
	uint64 proposal_ticket; /* incremented for each new proposal */
	PgraftEntry proposal;
	int32_t transfer_to;					  /* requests a leadership transfer; 0: none */
	PgraftStall stall;						  /* as leader; private to the role worker */
	bool slots_resumed;						  /* the slots of the server's previous run */
	bool counters_forgotten;				  /* vacuum_counters.h; private to the role worker */
	bool own_wal_has_gap;					  /* own_wal.h; private to the role worker */
	int sync_generation;					  /* of the newest include file */
	uint64 barrier_reached;					  /* ticket; wake the consensus worker after a change */
	char switchover_error[PGRAFT_VALUE_SIZE]; /* why the preparation failed; "": it did not */
	int n_lags;
	PgraftLag lags[PGRAFT_MAX_NODES]; /* of the streaming standbys, as of the last tick */
	PgraftReport report;			  /* our position, for the term we are frozen for or follow */

	/* private to the worker "pgraft way in", whose processes run one after another */
	int64 next_way_in_check_ms;
	PgraftSweep sweep;

	/* written by any process, under OidGenLock */
	bool object_ids_skipped;

	/* written by the WAL receiver */
	PgraftStreamFailures stream_failures;

	/* written by backends */
	uint64 form_requested;

	/* written by a mailbox's owner or by the consensus worker, depending on its state */
	uint64 mailbox_ticket; /* newest */
	PgraftMailbox mailboxes[PGRAFT_MAILBOXES];

	/* written by any process, consumed by the role worker */
	int n_notes;
	PgraftEvent notes[PGRAFT_NOTES]; /* oldest first */

	/* written by the role worker, read without the lock */
	pg_atomic_uint64 wanted[PGRAFT_N_GUARDED]; /* hashes of the values */
	pg_atomic_uint64 own_wal_end;	  /* applications wait for replay to get there (own_wal.h); 0: they do not */
	pg_atomic_uint32 role_progress;	  /* counts its ticks, and the rounds of long work within one */
	pg_atomic_uint32 stop_is_planned; /* it has stopped a standby, whose vote goes to the next process (R41) */

	/* without the lock */
	ConditionVariable request_settled;
	pg_atomic_uint32 commits_open;
	pg_atomic_uint32 consumers_admitted; /* consumer_gate.h */
	pg_atomic_uint32 commits_held;		 /* new commits wait for a switchover */
	pg_atomic_uint64 promotion_end; /* WAL that a majority must have before applications are answered (answer_gate.h) */
	pg_atomic_uint32 promotion_confirmed;
	pg_atomic_uint32 answers_closed;
	ConditionVariable commits_released;
	ConditionVariable state_changed;	   /* state or role changed (stream.c, wal_receiver.c) */
	pg_atomic_uint64 logins_held_until_ms; /* CLOCK_BOOTTIME (login_hold.h) */
	pg_atomic_uint64 only_stream;		   /* in a switchover: hash of the candidate's name; 0: all may stream */
	pg_atomic_uint64 lease_until_ms;	   /* CLOCK_BOOTTIME; set by the consensus worker, read at commit (S5) */
	pg_atomic_uint32 startup_generation;   /* generation that the startup process has read (R5) */
	pg_atomic_uint32 startup_proc;		   /* its ProcNumber + 1, 0 while unknown */
	pg_atomic_uint64 startup_conninfo;	   /* hash of the primary_conninfo that it applies */
	pg_atomic_uint64 receiver_conninfo;	   /* hash of the one with which the last WAL receiver connected */
	pg_atomic_uint32 delay_suspended;	   /* the startup process ignores recovery_min_apply_delay (replay_waits.h) */
	pg_atomic_uint32 streams_ended;		   /* counts WAL receivers that ended without our request */
	pg_atomic_uint32 stopped_receiver;	   /* pid of the last one that the role worker stopped */
	pg_atomic_uint64 copy_ahead;		   /* the last copy of a slot that was ahead of the primary's (slot_copies.c) */
	pg_atomic_uint32 commit_releases;	   /* how often the checkpointer read an empty synchronous setting */
	pg_atomic_uint64 checkpointer_sync;	   /* hash of the synchronous_standby_names that it applies (R12) */
	pg_atomic_uint32 kept_sessions;		   /* sessions of pools that must stay with their clients (pool_kept.c) */
	PgraftProcess processes[FLEXIBLE_ARRAY_MEMBER]; /* by ProcNumber */
} PgraftShared;

extern PgraftShared *pgraft_shared;

/* From _PG_init. */
extern void pgraft_shared_request(void);

/* How many ProcNumbers there are. */
extern int pgraft_process_slots(void);

/* Wakes the consensus worker: from any process, also from a signal handler. */
extern void pgraft_wake_consensus(void);
extern int pgraft_wake_fd(void);

/* ERROR, with a hint, when the module was not loaded by shared_preload_libraries. */
extern void pgraft_require_shared(void);

/* Each takes the lock, copies, and releases it. */
extern void pgraft_copy_raft(PgraftRaftStatus *raft);
extern void pgraft_copy_state(PgraftState *state);
extern void pgraft_copy_role(PgraftRoleStatus *role);

/* On the primary: a member's lag in bytes; -1 if it is incomplete or does not stream.  Caller holds the lock. */
extern int64_t pgraft_shared_lag(int32_t node_id);

#endif
