/*
 * stream.c
 *	  See stream.h.
 *
 * A standby saves the promotion that it follows in its history before it streams.  If the primary has been promoted
 * again since, it rejects the connection.  So no standby receives WAL of a timeline outside its history (R1).
 *
 * 'ANY k' counts connections by name only.  A copy of a standby, or pg_receivewal under its name, would confirm for a
 * server that lacks the WAL.  Slots alone do not prevent that, because PostgreSQL also counts streams without a slot.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "postmaster/interrupt.h"
#include "replication/walsender.h"
#include "storage/ipc.h"
#include "storage/proc.h"
#include "utils/wait_event.h"

#include "net/clock.h"
#include "server/member_stream.h"
#include "server/settings.h"
#include "server/shared.h"
#include "server/stream.h"
#include "server/sync_setting.h"

/* How long a stream waits for the record of a running promotion, and how often it checks. */
#define RECORD_TIMEOUT_MS 2000
#define RECORD_POLL_MS	  50

uint64
pgraft_followed_term(const char *options)
{
	static const char option[] = "pgraft.follow_term=";
	const char *found = options == NULL ? NULL : strstr(options, option);

	return found == NULL ? 0 : strtoull(found + strlen(option), NULL, 10);
}

static uint64
serving_term(void)
{
	const PgraftPromotion *last;
	uint64 term = 0;

	LWLockAcquire(pgraft_shared->lock, LW_SHARED);
	last = pgraft_state_last_record(&pgraft_shared->state);
	if (last != NULL && last->node_id == pgraft_node_id && last->term == pgraft_shared->role.promoting_term)
		term = last->term;
	LWLockRelease(pgraft_shared->lock);
	return term;
}

static bool
is_being_promoted_for(uint64 term)
{
	const PgraftPromotion *intent;
	bool found;

	LWLockAcquire(pgraft_shared->lock, LW_SHARED);
	intent = pgraft_state_pending_intent(&pgraft_shared->state);
	found = intent != NULL && intent->term == term && intent->node_id == pgraft_node_id;
	LWLockRelease(pgraft_shared->lock);
	return found;
}

/* Standbys connect as soon as they see the intent (PGRAFT_EXPECT), to be ready when the record is committed. */
static void
await_record(uint64 term)
{
	static uint32 wait_event;
	int64_t deadline = pgraft_now_ms() + RECORD_TIMEOUT_MS;

	if (!is_being_promoted_for(term))
		return;
	if (wait_event == 0)
		wait_event = WaitEventExtensionNew("PgraftRecord");
	ConditionVariablePrepareToSleep(&pgraft_shared->state_changed);
	while (is_being_promoted_for(term) && pgraft_now_ms() < deadline)
		ConditionVariableTimedSleep(&pgraft_shared->state_changed, RECORD_POLL_MS, wait_event);
	ConditionVariableCancelSleep();
}

/* Runs after WalSndKill(), because the stream counts until then. */
static void
release_name(int code, Datum arg)
{
	pg_atomic_write_u64(&pgraft_shared->processes[MyProcNumber].member, 0);
}

/* Two simultaneous claims may see each other.  Then both fail and retry. */
static void
claim_name(const char *name)
{
	uint64 own = pgraft_stream_hash(name);
	uint64 only;

	on_shmem_exit(release_name, (Datum) 0);
	pg_atomic_exchange_u64(&pgraft_shared->processes[MyProcNumber].member, own);
	/* The role worker has not signalled this process for a file that it wrote before (R12). */
	ConfigReloadPending = true;
	for (int i = 0; i < pgraft_process_slots(); i++)
		if (i != MyProcNumber && pg_atomic_read_u64(&pgraft_shared->processes[i].member) == own)
			ereport(FATAL, errcode(ERRCODE_OBJECT_IN_USE), errmsg("\"%s\" streams from this server already", name),
					errdetail("Each standby confirms commits once, so it has one stream."),
					errhint("The standby tries again; another client has to take another application_name."));

	/* Check after publishing the name: the role worker sets only_stream first, then ends the streams it sees. */
	only = pg_atomic_read_u64(&pgraft_shared->only_stream);
	if (only != 0 && only != own)
		ereport(FATAL, errcode(ERRCODE_CANNOT_CONNECT_NOW),
				errmsg("a switchover is under way: only the candidate may stream"),
				errhint("The standby connects again in a moment."));
}

/* Other roles, such as one for backups, never represent a member, whatever options they pass. */
static bool
is_member(const Port *port)
{
	return strcmp(port->user_name, pgraft_replication_user) == 0;
}

void
pgraft_stream_admit(const Port *port)
{
	uint64 followed = is_member(port) ? pgraft_followed_term(port->cmdline_options) : 0;

	await_record(followed);
	pgraft_publish_inherited_sync();
	/* A walsender with a database could change its name later. */
	if (followed == 0 || am_db_walsender || port->application_name == NULL)
		pgraft_sync_confirm_nothing();
	else if (followed != serving_term())
		ereport(FATAL, errcode(ERRCODE_CANNOT_CONNECT_NOW),
				errmsg("this server is not the primary of term " UINT64_FORMAT, followed),
				errhint("The standby connects again when it knows the primary's promotion."));
	else
		claim_name(port->application_name);
}
