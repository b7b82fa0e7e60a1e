/*
 * slot_copies.c
 *	  See slot_copies.h.
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"
#include "replication/slot.h"
#include "storage/proc.h"
#include "storage/spin.h"
#include "utils/wait_event.h"

#include "net/clock.h"
#include "server/logical_slots.h"
#include "server/role_settings.h"
#include "server/shared.h"
#include "server/slot_copies.h"

#define WAKE_MS 900 /* less than the time between a standby's ticks */

static emit_log_hook_type previous_log_hook;

/*
 * A new primary's slot may be behind this server's copy.  The worker then exits, without synchronizing the slots after
 * that one, and restarts after 10 s.  A running consumer has passed the copy by then.  If the same copy fails again, it
 * becomes a slot of this server's own, which the next tick drops.
 */
static void
give_up_copy_ahead(ReplicationSlot *slot)
{
	const uint64 copy = pgraft_value_hash(NameStr(slot->data.name)) ^ slot->data.confirmed_flush;

	if (pg_atomic_exchange_u64(&pgraft_shared->copy_ahead, copy) != copy)
		return;
	SpinLockAcquire(&slot->mutex);
	slot->data.synced = false;
	SpinLockRelease(&slot->mutex);
}

/* The worker logs these up to five times a second for each copy, the last one while a copy is temporary. */
static bool
is_routine(const char *message_id)
{
	return strcmp(message_id, "starting logical decoding for slot \"%s\"") == 0 ||
		   strcmp(message_id, "logical decoding found consistent point at %X/%X") == 0 ||
		   strcmp(message_id, "could not synchronize replication slot \"%s\"") == 0;
}

static void
emit_log(ErrorData *error)
{
	if (AmLogicalSlotSyncWorkerProcess() && MyReplicationSlot != NULL && error->message_id != NULL)
	{
		if (strcmp(error->message_id, "cannot synchronize local slot \"%s\"") == 0)
			give_up_copy_ahead(MyReplicationSlot);
		else if (is_routine(error->message_id))
			error->output_to_server = false;
	}
	if (previous_log_hook)
		previous_log_hook(error);
}

void
pgraft_slot_copies_install(void)
{
	previous_log_hook = emit_log_hook;
	emit_log_hook = emit_log;
}

/*
 * The worker sleeps for up to 30 s after a quiet time, and a new slot would have no copy meanwhile.  The postmaster
 * starts a missing worker only when something wakes it.
 */
static void
wake_worker(void)
{
	for (ProcNumber i = 0; i < pgraft_process_slots(); i++)
	{
		PGPROC *proc = GetPGProcByNumber(i);

		if (proc->pid != 0 && proc->wait_event_info == WAIT_EVENT_REPLICATION_SLOTSYNC_MAIN)
		{
			SetLatch(&proc->procLatch);
			return;
		}
	}
	(void) kill(PostmasterPid, SIGUSR1);
}

static void
hurry(void)
{
	static int64_t woken_ms;
	const int64_t now = pgraft_now_ms();

	if (now - woken_ms < WAKE_MS)
		return;
	woken_ms = now;
	wake_worker();
}

/* A slot of its own would retain WAL and catalog rows, and the worker exits if the primary has one of that name. */
bool
pgraft_slot_copies_tick(void)
{
	List *slots = pgraft_logical_slots();
	bool has_own = false;

	foreach_ptr(PgraftLogicalSlot, slot, slots)
	{
		if (!slot->synced)
			has_own |= !pgraft_logical_slot_drop(slot, "it cannot be synchronized with the primary");
	}
	(void) pgraft_logical_slots_drop_dead_copies();
	hurry();
	return !has_own;
}
