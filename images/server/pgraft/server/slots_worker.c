/*
 * slots_worker.c
 *	  Background worker "pgraft slots": on the primary, records the logical slots and releases WAL to their consumers.
 *
 * Consumers of failover slots wait for the physical slots in synchronized_standby_slots.  That is one slot, which no
 * standby uses: this worker advances it to the position that a majority has confirmed (safety.md R34).  The slot is
 * temporary, so nobody else can advance or drop it, and no position outlives the worker.  Without it consumers wait.
 * An ERROR exits with status 1, and the worker restarts after a second.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "replication/slot.h"
#include "replication/walsender.h"
#include "replication/walsender_private.h"
#include "storage/sinval.h"
#include "storage/standby.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "core/consumers.h"
#include "net/clock.h"
#include "server/confirm.h"
#include "server/consumer_gate.h"
#include "server/gate.h"
#include "server/latch_wait.h"
#include "server/logical_slots.h"
#include "server/shared.h"
#include "server/slot_record.h"

PGDLLEXPORT _Noreturn void pgraft_slots_main(Datum arg);

/* Time between ticks, with and without a consumer that may be waiting.  No confirmation sets our latch. */
#define BUSY_WAIT_MS 10
#define IDLE_WAIT_MS 100

static void
sleep_ms(long milliseconds)
{
	pgraft_latch_wait("PgraftSlotsMain", milliseconds);
	if (ConfigReloadPending)
	{
		ConfigReloadPending = false;
		ProcessConfigFile(PGC_SIGHUP);
	}
}

/* The position up to which a commit would be acknowledged. */
static XLogRecPtr
confirmed_position(void)
{
	XLogRecPtr position = GetFlushRecPtr(NULL);

	if (pgraft_is_confirmed(position))
		return position;
	LWLockAcquire(SyncRepLock, LW_SHARED);
	position = WalSndCtl->lsn[SYNC_REP_WAIT_FLUSH];
	LWLockRelease(SyncRepLock);
	return position;
}

/* What a WAL sender does with a standby's reply. */
static void
release(XLogRecPtr confirmed, XLogRecPtr required)
{
	ReplicationSlot *slot = MyReplicationSlot;
	const XLogRecPtr position = pgraft_release_position(slot->data.restart_lsn, confirmed, required);

	if (position == slot->data.restart_lsn)
		return;
	SpinLockAcquire(&slot->mutex);
	slot->data.restart_lsn = position;
	SpinLockRelease(&slot->mutex);
	ReplicationSlotMarkDirty();
	ReplicationSlotsComputeRequiredLSN();
	PhysicalWakeupLogicalWalSnd();
}

static bool
has_consumer(const List *slots)
{
	foreach_ptr(PgraftLogicalSlot, slot, slots)
	{
		if (slot->failover && slot->active)
			return true;
	}
	return false;
}

/* PostgreSQL does the same every 15 s.  The record is not important, so it is no activity itself. */
static void
log_running_transactions(void)
{
	static XLogRecPtr last_important;
	static int64_t activity_ms;
	static int64_t logged_ms;
	const XLogRecPtr important = GetLastImportantRecPtr();
	const int64_t now = pgraft_now_ms();

	if (important != last_important)
		activity_ms = now;
	last_important = important;
	if (!pgraft_snapshot_is_due(now - logged_ms, now - activity_ms))
		return;
	logged_ms = now;
	(void) LogStandbySnapshot();
}

void
pgraft_slots_main(Datum arg)
{
	MemoryContext per_iteration = AllocSetContextCreate(TopMemoryContext, "pgraft slots", ALLOCSET_DEFAULT_SIZES);
	XLogRecPtr required = InvalidXLogRecPtr;

	pqsignal(SIGTERM, die);
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	BackgroundWorkerUnblockSignals();
	while (!pgraft_commits_open())
		sleep_ms(BUSY_WAIT_MS);
	pgraft_slot_record_connect();
	/* Before the first record, which then finds them lost. */
	while (!pgraft_consumers_admitted() && !pgraft_logical_slots_drop_dead_copies())
		sleep_ms(BUSY_WAIT_MS);
	ReplicationSlotCreate(PGRAFT_MAJORITY_SLOT, false, RS_TEMPORARY, false, false, false);
	for (;;)
	{
		/* Before the slots are listed, so that one that is created later gets no change before it is recorded. */
		const XLogRecPtr confirmed = confirmed_position();
		List *slots;

		/* Nothing else reads the catalog invalidations of a session that is idle. */
		if (catchupInterruptPending)
			ProcessCatchupInterrupt();
		MemoryContextSwitchTo(per_iteration);
		MemoryContextReset(per_iteration);
		slots = pgraft_logical_slots();
		if (pgraft_slot_record_update(slots, pgraft_consumers_admitted()))
		{
			required = GetFlushRecPtr(NULL);
			pgraft_consumers_admit();
		}
		release(confirmed, required);
		if (has_consumer(slots))
			log_running_transactions();
		sleep_ms(has_consumer(slots) ? BUSY_WAIT_MS : IDLE_WAIT_MS);
	}
}
