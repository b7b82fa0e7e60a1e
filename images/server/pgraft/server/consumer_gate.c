/*
 * consumer_gate.c
 *	  See consumer_gate.h.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "catalog/objectaccess.h"
#include "libpq/auth.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "replication/walsender.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/wait_event.h"

#include "net/clock.h"
#include "server/consumer_gate.h"
#include "server/login_hold.h"
#include "server/settings.h"
#include "server/shared.h"

/* How long a consumer waits for a new primary's record, and how often it checks. */
#define RECORD_TIMEOUT_MS 2000
#define RECORD_POLL_MS	  10

/* PostgreSQL's own wal_sender_timeout.  The cluster's value is meant for its standbys. */
#define CONSUMER_TIMEOUT_MS 60000

static ClientAuthentication_hook_type previous_authentication_hook;
static object_access_hook_type previous_access_hook;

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
	{
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, RECORD_POLL_MS, PG_WAIT_EXTENSION);
		ResetLatch(MyLatch);
		CHECK_FOR_INTERRUPTS();
	}
	if (pgraft_consumers_admitted())
		return;
	if (RecoveryInProgress())
		ereport(elevel, errcode(ERRCODE_CANNOT_CONNECT_NOW), errmsg("logical decoding is not allowed on a standby"),
				errdetail("A standby may have changes that a failover takes back."),
				errhint("Connect to the primary."));
	ereport(elevel, errcode(ERRCODE_CANNOT_CONNECT_NOW), errmsg("this server has not recorded its logical slots yet"),
			errhint("Try again. If it lasts, look for \"pgraft slots\" in the server's log."));
}

/* The servers' own role logs in this way to query each other.  A role's or a client's timeout overrides ours. */
static void
check_login(Port *port, int status)
{
	if (previous_authentication_hook)
		previous_authentication_hook(port, status);
	if (status != STATUS_OK || !am_db_walsender || strcmp(port->user_name, pgraft_replication_user) == 0)
		return;
	pgraft_login_await_promotion();
	pass_gate(FATAL);
	if (wal_sender_timeout > 0 && wal_sender_timeout < CONSUMER_TIMEOUT_MS)
		SetConfigOption("wal_sender_timeout", CppAsString2(CONSUMER_TIMEOUT_MS), PGC_USERSET, PGC_S_GLOBAL);
}

static bool
creates_or_reads_slot(Oid function)
{
	switch (function)
	{
		case F_PG_CREATE_LOGICAL_REPLICATION_SLOT:
		case F_PG_COPY_LOGICAL_REPLICATION_SLOT_NAME_NAME:
		case F_PG_COPY_LOGICAL_REPLICATION_SLOT_NAME_NAME_BOOL:
		case F_PG_COPY_LOGICAL_REPLICATION_SLOT_NAME_NAME_BOOL_NAME:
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
	if (access == OAT_FUNCTION_EXECUTE && creates_or_reads_slot(object_id))
		pass_gate(ERROR);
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
