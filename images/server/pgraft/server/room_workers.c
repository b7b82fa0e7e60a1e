/*
 * room_workers.c
 *	  See room_workers.h.
 *
 * An error would disable a subscription with disable_on_error, and a wait inside its transaction would keep locks that
 * block a DROP.  So the worker terminates itself, which rolls its transaction back.  PostgreSQL starts a successor, and
 * that one waits before it connects to the publisher.  It then has no lock, and no connection that could time out.  The
 * publisher sends everything again that was not committed here.
 *
 * An autovacuum worker only exits, because the launcher starts another one later.
 */
#include "postgres.h"

#include <signal.h>

#include "access/xact.h"
#include "access/xlog.h"
#include "common/hashfn.h"
#include "executor/instrument.h"
#include "miscadmin.h"
#include "replication/logicalworker.h"
#include "replication/walreceiver.h"
#include "replication/worker_internal.h"
#include "storage/ipc.h"
#include "utils/inval.h"

#include "net/clock.h"
#include "server/latch_wait.h"
#include "server/room_use.h"
#include "server/room_watch.h"
#include "server/room_workers.h"
#include "server/shared.h"

#define MEGABYTE INT64CONST(1048576)
#define POLL_MS	 200

/* A transaction may have failed only because a standby was behind, or a neighbour had taken the room for a while. */
#define RETRY_MS (10 * 60 * 1000)

static WalReceiverFunctionsType functions;
static walrcv_connect_fn connect_before;
static emit_log_hook_type emit_log_before;

static volatile sig_atomic_t is_connected; /* a subscription's worker is past its wait */
static volatile sig_atomic_t is_stopped;

/* As of the last commit that wrote something, or later if nothing has been written since. */
static volatile int64 room_at_begin;
static volatile uint64 written_at_begin;

/* With streaming, a worker keeps a large remote transaction in temporary files until its commit arrives. */
static uint64
written_bytes(void)
{
	return pgWalUsage.wal_bytes + (uint64) pgBufferUsage.temp_blks_written * BLCKSZ;
}

static void
note_begin(void)
{
	room_at_begin = pgraft_published_room();
	written_at_begin = written_bytes();
}

/* A note has this key in its upper half, and megabytes in the lower.  One that is overwritten costs one more attempt. */
static uint32
own_key(void)
{
	return hash_combine(murmurhash32(MyLogicalRepWorker->subid), murmurhash32(MyLogicalRepWorker->relid));
}

static pg_atomic_uint64 *
own_note(void)
{
	return &pgraft_shared->awaited_rooms[own_key() % PGRAFT_AWAITED_ROOMS];
}

static void
leave_note(int64 room)
{
	pg_atomic_write_u64(own_note(), (uint64) own_key() << 32 | (uint64) Min(room / MEGABYTE, PG_INT32_MAX));
}

/* Returns 0 without a note.  A note counts once, so DISABLE and ENABLE make the subscription try again. */
static int64
take_note(void)
{
	uint64 note = pg_atomic_read_u64(own_note());

	if (note >> 32 != own_key() || !pg_atomic_compare_exchange_u64(own_note(), &note, 0))
		return 0;
	return (int64) (uint32) note * MEGABYTE;
}

static bool
must_subscription_stop(void)
{
	const uint64 written = written_bytes() - written_at_begin;
	const int64 left = pgraft_count_room(PGRAFT_FLOOR, XactLastRecEnd).left;
	PgraftRoomCount disk;

	if (written == 0)
		note_begin();
	if (left >= 0 && !pgraft_use_overdraws(&disk))
		return false;
	leave_note(pgraft_room_to_resume(room_at_begin, left, written));
	return true;
}

bool
pgraft_is_stoppable_worker(void)
{
	return IsLogicalWorker() || AmAutoVacuumWorkerProcess();
}

void
pgraft_worker_check_room(void)
{
	if (is_stopped)
		return;
	if (IsLogicalWorker())
		is_stopped = is_connected && must_subscription_stop();
	else
		is_stopped = pgraft_count_room(PGRAFT_LAST_ROOM, XactLastRecEnd).left < 0;
	if (is_stopped)
		(void) raise(SIGTERM);
}

/* The worker exits afterwards, because its caller has pointers into the subscription as it was before the wait. */
static void
await_room(int64 noted)
{
	const int64 least = pgraft_room_to_resume(0, 0, 0);
	const int64 room = Max(noted, least);
	const int64 retry_ms = pgraft_now_ms() + RETRY_MS;
	const char *table = am_tablesync_worker() ? psprintf(" to copy table %u", MyLogicalRepWorker->relid) : "";

	ereport(LOG, errmsg("pgraft: subscription \"%s\" waits for room on the disks%s", MySubscription->name, table),
			errdetail("It goes on once the disks that the majority needs have %lld MB above their floor.",
					  (long long) (room / MEGABYTE)));
	while (pgraft_count_room(PGRAFT_FLOOR, 0).left < (pgraft_now_ms() < retry_ms ? room : least))
	{
		pgraft_latch_wait("PgraftRoom", POLL_MS);
		AcceptInvalidationMessages();
		maybe_reread_subscription();
	}
	ereport(LOG, errmsg("pgraft: subscription \"%s\" has room again, and its worker restarts", MySubscription->name));
	proc_exit(0);
}

static WalReceiverConn *
connect_with_room(const char *conninfo, bool replication, bool logical, bool must_use_password, const char *name,
				  char **error)
{
	/* A worker connects once, outside a transaction. */
	if (IsLogicalWorker() && !is_connected)
	{
		const int64 noted = take_note();
		const int64 left = pgraft_count_room(PGRAFT_FLOOR, 0).left;

		if (left < noted)
			await_room(noted);
		note_begin();
		is_connected = true;
	}
	return connect_before(conninfo, replication, logical, must_use_password, name, error);
}

static void
follow_transaction(XactEvent event, void *arg)
{
	if ((event == XACT_EVENT_COMMIT || event == XACT_EVENT_PREPARE) && is_connected &&
		TransactionIdIsValid(GetTopTransactionIdIfAny()))
		note_begin();
}

/* PostgreSQL's message would blame an administrator. */
static void
emit_log(ErrorData *error)
{
	if (is_stopped && error->elevel == FATAL && error->sqlerrcode == ERRCODE_ADMIN_SHUTDOWN)
		error->message = pstrdup("pgraft: this worker stops until there is more room on the disks");
	if (emit_log_before)
		emit_log_before(error);
}

void
pgraft_room_workers_install(void)
{
	functions = *WalReceiverFunctions;
	connect_before = functions.walrcv_connect;
	functions.walrcv_connect = connect_with_room;
	WalReceiverFunctions = &functions;
	RegisterXactCallback(follow_transaction, NULL);
	emit_log_before = emit_log_hook;
	emit_log_hook = emit_log;
}
