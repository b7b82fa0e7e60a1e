/*
 * consumer_gate.c
 *	  See consumer_gate.h.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "catalog/objectaccess.h"
#include "libpq/auth.h"
#include "libpq/libpq.h"
#include "libpq/protocol.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "replication/slot.h"
#include "replication/walsender.h"
#include "storage/standby.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"

#include "net/clock.h"
#include "server/consumer_gate.h"
#include "server/latch_wait.h"
#include "server/login_hold.h"
#include "server/settings.h"
#include "server/shared.h"

/* How long a consumer waits for a new primary's record, and how often it checks. */
#define RECORD_TIMEOUT_MS 2000
#define RECORD_POLL_MS	  10
#define RECORD_WAIT_EVENT "PgraftSlotRecord"

/* PostgreSQL's own wal_sender_timeout.  The cluster's value is meant for its standbys. */
#define CONSUMER_TIMEOUT_MS 60000

static ClientAuthentication_hook_type previous_authentication_hook;
static object_access_hook_type previous_access_hook;

/* The session's output methods with one of them wrapped, and the originals. */
static PQcommMethods methods;
static const PQcommMethods *original_methods;

/* The running statement may create a slot. */
static bool creating;

void
pgraft_consumers_admit(void)
{
	pg_atomic_exchange_u32(&pgraft_shared->consumers_admitted, 1);
}

bool
pgraft_consumers_admitted(void)
{
	return pg_atomic_read_u32(&pgraft_shared->consumers_admitted) != 0;
}

static void
pass_gate(int elevel)
{
	const int64_t deadline = pgraft_now_ms() + RECORD_TIMEOUT_MS;

	while (!pgraft_consumers_admitted() && !RecoveryInProgress() && pgraft_now_ms() < deadline)
		pgraft_latch_wait(RECORD_WAIT_EVENT, RECORD_POLL_MS);
	if (pgraft_consumers_admitted())
		return;
	if (RecoveryInProgress())
		ereport(elevel, errcode(ERRCODE_CANNOT_CONNECT_NOW), errmsg("logical decoding is not allowed on a standby"),
				errdetail("A standby may have changes that a failover takes back."),
				errhint("Connect to the primary."));
	ereport(elevel, errcode(ERRCODE_CANNOT_CONNECT_NOW), errmsg("this server has not recorded its logical slots yet"),
			errhint("Try again. If it lasts, look for \"pgraft slots\" in the server's log."));
}

/* The worker releases WAL that is newer than a slot only when a majority has that slot's row (slots_worker.c). */
static void
await_slot_record(void)
{
	const XLogRecPtr end = LogStandbySnapshot();

	XLogFlush(end);
	while (!StandbySlotsHaveCaughtup(end, DEBUG1))
		pgraft_latch_wait(RECORD_WAIT_EVENT, RECORD_POLL_MS);
}

/*
 * Holds the end of the reply to a slot's creation, which PostgreSQL has no hook for.  Of the replication commands, only
 * CREATE_REPLICATION_SLOT describes a row while it has a slot.
 */
static int
put(char type, const char *bytes, size_t length)
{
	if (type == PqMsg_RowDescription && am_db_walsender && MyReplicationSlot != NULL)
		creating = true;
	else if (type == PqMsg_ErrorResponse)
		creating = false;
	else if (creating && (type == PqMsg_CommandComplete || type == PqMsg_PortalSuspended))
	{
		creating = false;
		await_slot_record();
	}
	return original_methods->putmessage(type, bytes, length);
}

/* The servers' own role logs in this way to query each other.  A role's or a client's timeout overrides ours. */
static void
check_login(Port *port, int status)
{
	if (previous_authentication_hook)
		previous_authentication_hook(port, status);
	if (status != STATUS_OK || strcmp(port->user_name, pgraft_replication_user) == 0)
		return;
	original_methods = PqCommMethods;
	methods = *original_methods;
	methods.putmessage = put;
	PqCommMethods = &methods;
	if (!am_db_walsender)
		return;
	pgraft_login_await_promotion();
	pass_gate(FATAL);
	if (wal_sender_timeout > 0 && wal_sender_timeout < CONSUMER_TIMEOUT_MS)
		SetConfigOption("wal_sender_timeout", CppAsString2(CONSUMER_TIMEOUT_MS), PGC_USERSET, PGC_S_GLOBAL);
}

bool
pgraft_creates_logical_slot(Oid function)
{
	switch (function)
	{
		case F_PG_CREATE_LOGICAL_REPLICATION_SLOT:
		case F_PG_COPY_LOGICAL_REPLICATION_SLOT_NAME_NAME:
		case F_PG_COPY_LOGICAL_REPLICATION_SLOT_NAME_NAME_BOOL:
		case F_PG_COPY_LOGICAL_REPLICATION_SLOT_NAME_NAME_BOOL_NAME:
			return true;
		default:
			return false;
	}
}

static bool
reads_slot(Oid function)
{
	switch (function)
	{
		case F_PG_LOGICAL_SLOT_GET_CHANGES:
		case F_PG_LOGICAL_SLOT_GET_BINARY_CHANGES:
		case F_PG_LOGICAL_SLOT_PEEK_CHANGES:
		case F_PG_LOGICAL_SLOT_PEEK_BINARY_CHANGES:
			return true;
		default:
			return false;
	}
}

static void
check_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
	if (previous_access_hook)
		previous_access_hook(access, class_id, object_id, sub_id, arg);
	if (access != OAT_FUNCTION_EXECUTE || !(pgraft_creates_logical_slot(object_id) || reads_slot(object_id)))
		return;
	pass_gate(ERROR);
	creating |= pgraft_creates_logical_slot(object_id);
}

void
pgraft_consumer_gate_install(void)
{
	BackgroundWorker worker = {
		.bgw_name = "pgraft slots",
		.bgw_type = "pgraft slots",
		.bgw_library_name = "pgraft",
		.bgw_function_name = "pgraft_slots_main",
		.bgw_flags = BGWORKER_SHMEM_ACCESS | BGWORKER_BACKEND_DATABASE_CONNECTION,
		.bgw_start_time = BgWorkerStart_RecoveryFinished,
		.bgw_restart_time = 1,
	};

	/* Every process inherits these, and no file overrides them. */
	SetConfigOption("synchronized_standby_slots", PGRAFT_MAJORITY_SLOT, PGC_POSTMASTER, PGC_S_OVERRIDE);
	SetConfigOption("hot_standby_feedback", "on", PGC_POSTMASTER, PGC_S_OVERRIDE);
	RegisterBackgroundWorker(&worker);
	previous_authentication_hook = ClientAuthentication_hook;
	ClientAuthentication_hook = check_login;
	previous_access_hook = object_access_hook;
	object_access_hook = check_access;
}
