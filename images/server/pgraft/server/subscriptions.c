/*
 * subscriptions.c
 *	  See subscriptions.h.
 *
 * By default a subscription commits with synchronous_commit = off, and its worker reports to the publisher what this
 * server has flushed.  In a cluster, another server may take over without those rows, and the publisher would not
 * resend them.  So apply workers always wait for the standbys, and exit before reporting if that wait is interrupted.
 * A new worker starts by confirming all earlier changes, so it first waits for those.
 *
 * No parallel workers are started: their leader would report a commit whose wait was interrupted.  It applies a
 * streamed transaction itself instead.
 *
 * Workers also get a longer wal_receiver_timeout.  The cluster's value is meant for its own servers, and would expire
 * while a publisher decodes a long transaction that sends nothing.
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "miscadmin.h"
#include "replication/logicallauncher.h"
#include "replication/logicalworker.h"
#include "replication/walreceiver.h"
#include "utils/guc_tables.h"

#include "server/confirm.h"
#include "server/subscriptions.h"

/* PostgreSQL's own default. */
#define PUBLISHER_TIMEOUT_MS 60000

static GucEnumCheckHook check_before;
static GucIntCheckHook check_timeout_before;
static GucIntCheckHook check_parallel_before;

static int
receiver_timeout(int timeout)
{
	return timeout > 0 && IsLogicalWorker() ? Max(timeout, PUBLISHER_TIMEOUT_MS) : timeout;
}

static bool
check_receiver_timeout(int *value, void **extra, GucSource source)
{
	*value = receiver_timeout(*value);
	return check_timeout_before == NULL || check_timeout_before(value, extra, source);
}

static bool
check_parallel_workers(int *value, void **extra, GucSource source)
{
	if (IsLogicalWorker())
		*value = 0;
	return check_parallel_before == NULL || check_parallel_before(value, extra, source);
}

/* Every apply worker sets synchronous_commit at startup, which runs this hook. */
static bool
check_synchronous_commit(int *value, void **extra, GucSource source)
{
	if (IsLogicalWorker() && *value < SYNCHRONOUS_COMMIT_REMOTE_FLUSH)
		*value = SYNCHRONOUS_COMMIT_REMOTE_FLUSH;
	wal_receiver_timeout = receiver_timeout(wal_receiver_timeout);
	if (IsLogicalWorker())
		max_parallel_apply_workers_per_subscription = 0;
	return check_before == NULL || check_before(value, extra, source);
}

void
pgraft_subscriptions_guard(void)
{
	struct config_enum *setting = (struct config_enum *) find_option("synchronous_commit", false, false, ERROR);
	struct config_int *timeout = (struct config_int *) find_option("wal_receiver_timeout", false, false, ERROR);
	struct config_int *parallel =
		(struct config_int *) find_option("max_parallel_apply_workers_per_subscription", false, false, ERROR);

	check_before = setting->check_hook;
	setting->check_hook = check_synchronous_commit;
	check_timeout_before = timeout->check_hook;
	timeout->check_hook = check_receiver_timeout;
	check_parallel_before = parallel->check_hook;
	parallel->check_hook = check_parallel_workers;
}

void
pgraft_subscription_begin(void)
{
	static bool begun = false;
	XLogRecPtr applied;

	if (begun || !IsLogicalWorker() || RecoveryInProgress())
		return;
	applied = GetFlushRecPtr(NULL);
	if (!pgraft_is_confirmed(applied) && !pgraft_await_new_setting(applied))
		ereport(ERROR, errcode(ERRCODE_CANNOT_CONNECT_NOW),
				errmsg("the subscription cannot go on yet: no majority has confirmed what was applied before"));
	begun = true;
}

/*
 * PostgreSQL does not wait for every commit (unlogged tables), so wait here.  An ERROR is not allowed after a commit.
 * Set both flags: on postmaster death PostgreSQL sets only ProcDiePending, which has no effect alone.
 */
static void
settle(XLogRecPtr end)
{
	if (XLogRecPtrIsInvalid(end) || pgraft_is_confirmed(end) || pgraft_await_new_setting(end))
		return;
	ProcDiePending = true;
	InterruptPending = true;
}

void
pgraft_subscription_committed(void)
{
	if (IsLogicalWorker())
		settle(XactLastCommitEnd);
}

void
pgraft_subscription_prepared(void)
{
	if (IsLogicalWorker())
		settle(pgraft_prepare_end());
}
