/*
 * role_worker.c
 *	  Background worker "pgraft role": makes this server the primary or a standby, as Raft has decided.
 *
 * Each tick builds a PgraftView, asks core/policy.c for a decision, and performs that one step.  The worker has no
 * socket and no database connection; its proposals reach the consensus worker through shared memory.  An ERROR in a
 * step exits with status 1.  The worker restarts after a second and resumes from shared memory and its files.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/proc.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/wait_event.h"

#include "core/server_role.h"
#include "server/event_queue.h"
#include "server/last_watch.h"
#include "server/login_hold.h"
#include "server/own_wal.h"
#include "server/removal.h"
#include "server/role_steps.h"
#include "server/settings.h"
#include "server/shared.h"
#include "server/slots.h"
#include "server/vacuum_counters.h"
#include "server/wal_end.h"
#include "server/wal_hold.h"

PGDLLEXPORT _Noreturn void pgraft_role_main(Datum arg);

/* Time between ticks.  It is short while we wait for something that does not set our latch (promotion, reload). */
#define BUSY_WAIT_MS  5
#define WATCH_WAIT_MS 50
#define LEASE_WAIT_MS 200
#define IDLE_WAIT_MS  1000

static const char *const action_names[] = {
	[PGRAFT_WAIT] = "waits",
	[PGRAFT_STAY] = "goes on without Raft's word, node",
	[PGRAFT_FREEZE] = "freezes, node",
	[PGRAFT_EXPECT] = "expects the promotion of node",
	[PGRAFT_FOLLOW] = "follows node",
	[PGRAFT_REJOIN] = "has to make its data fit that of node",
	[PGRAFT_TRANSFER] = "transfers leadership to node",
	[PGRAFT_COMMIT_INTENT] = "commits its intent to promote, node",
	[PGRAFT_PROMOTE] = "promotes, node",
	[PGRAFT_AWAIT_PROMOTION] = "awaits its promotion, node",
	[PGRAFT_COMMIT_RECORD] = "commits the record of its promotion, node",
	[PGRAFT_SERVE] = "is the primary, node",
	[PGRAFT_GIVE_UP] = "cannot accept commits, and gives up leadership to node",
	[PGRAFT_FENCE] = "is no longer the primary, node",
	[PGRAFT_DISCARD] = "was promoted by hand, node",
};

/* Needed only to detect an overridden synchronous_standby_names. */
static void
read_settings_again(void)
{
	if (!ConfigReloadPending)
		return;
	ConfigReloadPending = false;
	ProcessConfigFile(PGC_SIGHUP);
}

/* PostgreSQL has restored the slots of the previous run by the time replay begins. */
static void
resume_slots(void)
{
	if (pgraft_shared->slots_resumed || !RecoveryInProgress() || !pgraft_replay_has_begun())
		return;
	pgraft_slots_resume();
	pgraft_shared->slots_resumed = true;
}

static void
log_change(const PgraftTick *tick, PgraftDecision decision)
{
	if (decision.action == tick->role.action && decision.node_id == tick->role.node_id)
		return;
	if (decision.action == PGRAFT_WAIT || decision.action == PGRAFT_STAY)
		ereport(LOG, errmsg("pgraft: this server waits, in term " UINT64_FORMAT, tick->raft.term));
	else
		ereport(LOG, errmsg("pgraft: this server %s %d, in term " UINT64_FORMAT, action_names[decision.action],
							decision.node_id, tick->raft.term));
}

static void
act(PgraftTick *tick, PgraftDecision decision)
{
	/* After a switchover the old primary keeps holding its WAL until it stops. */
	if (tick->switchover.to == 0 && decision.action != PGRAFT_FENCE)
		pgraft_wal_release();
	tick->role.awaits_reports = false;
	switch (decision.action)
	{
		case PGRAFT_WAIT:
			pgraft_step_wait(tick);
			break;
		case PGRAFT_STAY:
			break;
		case PGRAFT_FREEZE:
			pgraft_step_freeze(tick, decision.term);
			break;
		case PGRAFT_EXPECT:
			pgraft_step_expect(tick, decision.node_id, decision.term);
			break;
		case PGRAFT_FOLLOW:
			pgraft_counters_forget();
			if (EnableHotStandby)
				pgraft_step_follow(tick, decision.node_id, decision.term);
			else
				pgraft_step_give_up_lowering(tick);
			break;
		case PGRAFT_REJOIN:
			pgraft_step_rejoin(tick, decision.node_id, decision.term);
			break;
		case PGRAFT_TRANSFER:
			pgraft_step_wait(tick);
			pgraft_step_transfer(tick, decision.node_id);
			break;
		case PGRAFT_COMMIT_INTENT:
			pgraft_step_commit_intent(tick, decision.term);
			break;
		case PGRAFT_PROMOTE:
			pgraft_step_promote(tick, decision.term);
			break;
		case PGRAFT_AWAIT_PROMOTION:
			pgraft_step_await_promotion();
			break;
		case PGRAFT_COMMIT_RECORD:
			pgraft_step_commit_record(tick, decision.term);
			break;
		case PGRAFT_SERVE:
			/* A primary that is restarting still leads, and would open its commits again. */
			if (tick->stopping)
				break;
			pgraft_step_serve(tick, decision.term);
			pgraft_note_data_works();
			pgraft_end_lockout(tick);
			break;
		case PGRAFT_GIVE_UP:
			pgraft_step_give_up(tick, decision.node_id, decision.term);
			break;
		case PGRAFT_FENCE:
			pgraft_step_fence(tick);
			break;
		case PGRAFT_DISCARD:
			pgraft_step_discard(tick);
			break;
	}
}

static void
publish(const PgraftTick *tick, PgraftDecision decision)
{
	PgraftRoleStatus *role = &pgraft_shared->role;
	PgraftServerRole before;
	PgraftServerRole now;

	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	before = pgraft_server_role(role->action, role->following_term);
	*role = tick->role;
	role->action = decision.action;
	role->node_id = decision.node_id;
	now = pgraft_server_role(role->action, role->following_term);
	LWLockRelease(pgraft_shared->lock);
	ConditionVariableBroadcast(&pgraft_shared->state_changed);

	/* The consensus worker pushes role changes to HTTP subscribers. */
	if (now != before)
		pgraft_wake_consensus();
}

/* How long to sleep unless the latch is set. */
static int
sleep_ms(const PgraftTick *tick, PgraftDecision decision)
{
	switch (decision.action)
	{
		case PGRAFT_WAIT:
		case PGRAFT_STAY:
		case PGRAFT_DISCARD:
			return IDLE_WAIT_MS;
		case PGRAFT_FREEZE:
			return tick->role.awaits_reports ? IDLE_WAIT_MS : BUSY_WAIT_MS;
		case PGRAFT_FENCE:
			return tick->stopping ? IDLE_WAIT_MS : BUSY_WAIT_MS;
		case PGRAFT_FOLLOW:
			return tick->busy || tick->role.following_term != decision.term ? WATCH_WAIT_MS : IDLE_WAIT_MS;
		case PGRAFT_EXPECT:
		case PGRAFT_REJOIN:
		case PGRAFT_TRANSFER:
		case PGRAFT_GIVE_UP:
			return WATCH_WAIT_MS;
		case PGRAFT_SERVE:
			return tick->busy					   ? BUSY_WAIT_MS
				   : tick->role.sync_in_force	   ? LEASE_WAIT_MS
				   : tick->role.message[0] == '\0' ? BUSY_WAIT_MS
												   : WATCH_WAIT_MS;
		default:
			return BUSY_WAIT_MS;
	}
}

static void
on_worker_exit(int code, Datum arg)
{
	/* The next worker expects that nothing is held. */
	pgraft_wal_release();
	pgraft_switchover_end();
	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	pgraft_shared->role_pid = 0;
	pgraft_shared->role_latch = NULL;
	LWLockRelease(pgraft_shared->lock);
}

static void
announce(void)
{
	before_shmem_exit(on_worker_exit, (Datum) 0);
	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	pgraft_shared->role_pid = MyProcPid;
	pgraft_shared->role_latch = MyLatch;
	LWLockRelease(pgraft_shared->lock);
}

static void
load_files(PgraftTick *tick)
{
	bool incomplete = pgraft_rejoin_load(&tick->former);

	pgraft_events_load();
	pgraft_history_load(&tick->history);
	if (incomplete && tick->former.state != PGRAFT_REJOIN_DONE)
		ereport(ERROR, errmsg("this server's data is to be rewound or cloned, and must not be used"),
				errhint("The entry point does it when the server has stopped."));
	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	pgraft_shared->role.incomplete = incomplete;

	/* Freeze again.  Only the previous worker knew where WAL ends, and without that the data seems to need a clone. */
	if (RecoveryInProgress() && pgraft_shared->role.promoting_term == 0)
		pgraft_shared->role.frozen_term = 0;
	LWLockRelease(pgraft_shared->lock);
}

void
pgraft_note_progress(void)
{
	pg_atomic_fetch_add_u32(&pgraft_shared->role_progress, 1);
}

void
pgraft_role_main(Datum arg)
{
	static PgraftTick tick;
	uint32 wait_event;
	MemoryContext per_iteration;

	pqsignal(SIGTERM, SignalHandlerForShutdownRequest);
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	pgraft_last_watch_begin();
	BackgroundWorkerUnblockSignals();
	announce();
	wait_event = WaitEventExtensionNew("PgraftRoleMain");
	per_iteration = AllocSetContextCreate(TopMemoryContext, "pgraft role iteration", ALLOCSET_DEFAULT_SIZES);
	load_files(&tick);

	while (!ShutdownRequestPending)
	{
		PgraftDecision decision;
		int wait_ms;

		MemoryContextSwitchTo(per_iteration);
		MemoryContextReset(per_iteration);
		read_settings_again();
		resume_slots();
		pgraft_role_refresh(&tick);
		pgraft_watch_disk_space(&tick);
		decision = pgraft_role_decide(&tick);
		pgraft_logins_tick(&tick, decision.action);
		pgraft_removal_tick();
		log_change(&tick, decision);
		act(&tick, decision);
		pgraft_report_stall(&tick);
		publish(&tick, decision);

		/* Last, because it writes files, and fencing a deposed primary must not wait for that. */
		pgraft_events_tick(tick.raft.leader_id, &tick.state);
		wait_ms = pgraft_own_wal_tick() ? BUSY_WAIT_MS : sleep_ms(&tick, decision);
		pgraft_note_progress();
		WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, wait_ms, wait_event);
		ResetLatch(MyLatch);
	}
	/* Status 1 makes the postmaster restart a terminated worker, except during shutdown. */
	proc_exit(1);
}
