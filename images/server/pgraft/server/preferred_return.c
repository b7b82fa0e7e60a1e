/*
 * preferred_return.c
 *	  Gathers the facts for core/return_policy.c, and asks for the switchover that it decides on (safety.md R43).
 */
#include "postgres.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "access/xlog.h"

#include "net/clock.h"
#include "server/logical_slots.h"
#include "server/mailbox.h"
#include "server/member_stream.h"
#include "server/role_settings.h"
#include "server/role_steps.h"
#include "server/settings.h"

/* The holder of the cluster's lock touches it (scripts/access/image/snippets.ts), and a backup locks it. */
#define OPERATION_FILE	  "/dev/shm/pgraft-node.operation"
#define OPERATION_SECONDS 45

static bool
is_operation_under_way(void)
{
	const int file = open(OPERATION_FILE, O_RDONLY | O_CLOEXEC);
	struct stat found;
	bool under_way;

	if (file < 0)
		return false;
	under_way = (fstat(file, &found) == 0 && labs(time(NULL) - found.st_mtime) < OPERATION_SECONDS) ||
				flock(file, LOCK_EX | LOCK_NB) != 0;
	close(file);
	return under_way;
}

/* On the primary this includes the slots without failover, and those being created.  They have no copies. */
static uint32
hash_slots(bool copies)
{
	List *slots = pgraft_logical_slots();
	uint32 hash = 0;

	foreach_ptr(PgraftLogicalSlot, slot, slots)
	{
		if (!slot->invalidated && (copies ? slot->persistent && slot->synced : !slot->temporary))
			hash += (uint32) pgraft_value_hash(NameStr(slot->name));
	}
	return hash;
}

void
pgraft_report_slots(PgraftTick *tick)
{
	const uint32 slots = pgraft_is_preferred(&tick->state.preference, pgraft_node_id) ? hash_slots(true) : 0;

	if (tick->report.term == 0 || tick->report.slots == slots)
		return;
	tick->report.slots = slots;
	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	pgraft_shared->report.slots = slots;
	LWLockRelease(pgraft_shared->lock);
	pgraft_wake_consensus();
}

static int64_t
replay_lag(const PgraftTick *tick, int32_t node_id, XLogRecPtr end)
{
	char name[NAMEDATALEN];
	XLogRecPtr replayed = InvalidXLogRecPtr;

	if (pgraft_stream_name(&tick->state, node_id, name, sizeof name))
		replayed = pgraft_stream_progress(name).replayed;
	if (XLogRecPtrIsInvalid(replayed))
		return -1;
	return end > replayed ? (int64_t) (end - replayed) : 0;
}

void
pgraft_watch_return(PgraftTick *tick, const PgraftView *view)
{
	PgraftReturnFacts facts = {0};
	XLogRecPtr end;

	if (tick->due != PGRAFT_SERVE || !pgraft_owes_return(&tick->state, pgraft_node_id))
	{
		tick->return_watch = (PgraftReturnWatch){0};
		tick->role.preferred_return = (PgraftReturn){0};
		return;
	}
	if (tick->switchover_to != 0)
		return;
	end = GetFlushRecPtr(NULL);
	facts.now_ms = pgraft_now_ms();
	facts.operation = is_operation_under_way();
	facts.slots = hash_slots(false);
	for (int i = 0; i < tick->n_voters; i++)
		facts.replay_lag[tick->voters[i].node_id] = replay_lag(tick, tick->voters[i].node_id, end);
	tick->role.preferred_return = pgraft_decide_return(view, &facts, &tick->return_watch);
}

bool
pgraft_return_loses_slot(const PgraftTick *tick, int32_t node_id)
{
	if (tick->state.preference.cause != PGRAFT_TRANSFER_RETURN)
		return false;
	for (int i = 0; i < tick->n_voters; i++)
		if (tick->voters[i].node_id == node_id)
			return tick->voters[i].report.slots != hash_slots(false);
	return false;
}

void
pgraft_step_return(PgraftTick *tick)
{
	const PgraftReturn *due = &tick->role.preferred_return;
	const PgraftRequest request = {
		.kind = PGRAFT_REQUEST_TRANSFER, .node_id = due->node_id, .cause = PGRAFT_TRANSFER_RETURN};
	PgraftOutcome outcome;

	if (pgraft_mailbox_poll(PGRAFT_RETURN_MAILBOX, &outcome) && outcome.code != PGRAFT_OUTCOME_DONE)
		ereport(LOG, errmsg("pgraft: leadership could not return to the preferred primary: %s", outcome.message));
	if (due->state == PGRAFT_RETURN_DUE && tick->switchover_to == 0 &&
		pgraft_mailbox_post(PGRAFT_RETURN_MAILBOX, &request))
		ereport(LOG, errmsg("pgraft: leadership is to return to node %d, the preferred primary", due->node_id));
}
