/*
 * gate.c
 *	  See gate.h.
 *
 * A primary accepts commits only after its promotion record is committed and its synchronous setting is in force
 * (safety.md R1, R11), and only while it holds the leader's lease (S5, R15).  Commits wait during a switchover
 * (commit_hold.c).  They also wait at the end of a promotion, because PostgreSQL allows writes shortly before the other
 * members know of it.
 *
 * The check runs in PRE_COMMIT, so no client or setting can bypass it.  From there until the commit is confirmed, the
 * client receives nothing (R16, reply_hold.c), and no signal makes the commit visible (R47, commit_signals.c).
 *
 * stream.c decides who may stream WAL, and whose confirmations count.
 */
#include "postgres.h"

#include <unistd.h>

#include "access/parallel.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "libpq/auth.h"
#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "replication/walsender.h"
#include "storage/condition_variable.h"
#include "storage/ipc.h"
#include "tcop/pquery.h"
#include "tcop/utility.h"
#include "utils/wait_event.h"

#include "net/clock.h"
#include "server/answer_gate.h"
#include "server/commit_hold.h"
#include "server/commit_signals.h"
#include "server/confirm.h"
#include "server/gate.h"
#include "server/login_hold.h"
#include "server/object_ids.h"
#include "server/removal.h"
#include "server/reply_hold.h"
#include "server/shared.h"
#include "server/stream.h"
#include "server/subscriptions.h"
#include "server/termination.h"

/* How long a commit waits for a promotion to finish, and how often it checks. */
#define PROMOTION_TIMEOUT_MS 2000
#define PROMOTION_POLL_MS	 100

/* A session that is this much nicer has a ninth of the weight in the kernel's scheduler. */
#define APPLICATION_NICENESS 10

static ClientAuthentication_hook_type previous_authentication_hook;
static ProcessUtility_hook_type previous_utility_hook;

static bool
has_lease(void)
{
	return (uint64) pgraft_now_ms() < pg_atomic_read_u64(&pgraft_shared->lease_until_ms);
}

bool
pgraft_commits_open(void)
{
	return pg_atomic_read_u32(&pgraft_shared->commits_open) != 0 && has_lease();
}

/* The reason why this server refuses commits; NULL if it accepts them. */
static const char *
commit_obstacle(PgraftRoleStatus *role)
{
	if (pg_atomic_read_u32(&pgraft_shared->commits_open) == 0)
	{
		pgraft_copy_role(role);
		return role->message[0] != '\0' ? role->message
										: "the promotion of this server is not recorded by a majority yet";
	}
	if (!has_lease())
		return "its lease has run out: no majority has lately answered it as the leader";
	return NULL;
}

/* Called after recovery has ended.  The role worker publishes at the end of a tick, so its action may lag behind. */
static bool
is_being_promoted(void)
{
	PgraftRoleStatus role;

	pgraft_copy_role(&role);
	return role.message[0] == '\0' && has_lease() &&
		   (role.action == PGRAFT_COMMIT_INTENT || role.action == PGRAFT_PROMOTE ||
			role.action == PGRAFT_AWAIT_PROMOTION || role.action == PGRAFT_COMMIT_RECORD ||
			role.action == PGRAFT_SERVE);
}

/* The commit record is not written yet.  The caller checks the gate afterwards, however the wait ended. */
static void
await_promotion(void)
{
	static uint32 wait_event;
	int64_t deadline = pgraft_now_ms() + PROMOTION_TIMEOUT_MS;

	if (pg_atomic_read_u32(&pgraft_shared->commits_open) != 0)
		return;
	if (wait_event == 0)
		wait_event = WaitEventExtensionNew("PgraftPromotion");
	ConditionVariablePrepareToSleep(&pgraft_shared->commits_released);
	while (pg_atomic_read_u32(&pgraft_shared->commits_open) == 0 && is_being_promoted() && pgraft_now_ms() < deadline)
		ConditionVariableTimedSleep(&pgraft_shared->commits_released, PROMOTION_POLL_MS, wait_event);
	ConditionVariableCancelSleep();
}

static void
require_open_commits(void)
{
	PgraftRoleStatus role;
	const char *obstacle = commit_obstacle(&role);

	if (obstacle != NULL)
		ereport(ERROR, errcode(ERRCODE_CANNOT_CONNECT_NOW), errmsg("this server does not accept commits"),
				errdetail("The transaction was not committed: %s.", obstacle),
				errhint("SELECT * FROM pgraft_get_cluster_status() tells who leads; retry there or later."));
}

static bool
is_gated(void)
{
	return IsUnderPostmaster && pgraft_shared != NULL && !RecoveryInProgress() && !IsParallelWorker();
}

/*
 * For a transaction with an id but no WAL (temporary or unlogged tables, pg_current_xact_id()), PostgreSQL neither
 * flushes the commit record nor waits for standbys.
 */
static bool
needs_confirmation(PgraftRecordKind kind)
{
	return synchronous_commit >= SYNCHRONOUS_COMMIT_REMOTE_FLUSH &&
		   (kind != PGRAFT_RECORD_COMMIT || !XLogRecPtrIsInvalid(XactLastRecEnd));
}

static void
pass_gate(PgraftRecordKind kind)
{
	await_promotion();
	pgraft_commit_begin();
	require_open_commits();

	/* A session that exits commits only the removal of its temporary tables, and no shutdown could end its wait. */
	if (proc_exit_inprogress)
		synchronous_commit = SYNCHRONOUS_COMMIT_LOCAL_FLUSH;
	if (!needs_confirmation(kind))
		return;
	pgraft_signals_defer();
	pgraft_reply_hold(kind);
}

static void
before_record(PgraftRecordKind kind)
{
	if (is_gated() && TransactionIdIsValid(GetTopTransactionIdIfAny()))
		pass_gate(kind);
}

static void
check_transaction(XactEvent event, void *arg)
{
	/* A procedure, VACUUM and a background worker go on after a commit. */
	if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_PREPARE || event == XACT_EVENT_ABORT)
		pgraft_signals_resume(ActivePortal != NULL || MyProcPort == NULL);
	switch (event)
	{
		case XACT_EVENT_PRE_COMMIT:
			pgraft_subscription_begin();
			before_record(PGRAFT_RECORD_COMMIT);
			break;
		case XACT_EVENT_PRE_PREPARE:
			before_record(PGRAFT_RECORD_PREPARE);
			break;
		case XACT_EVENT_COMMIT:
			pgraft_reply_settle(XactLastCommitEnd);
			pgraft_subscription_committed();
			pgraft_commit_end();
			break;
		case XACT_EVENT_PREPARE:
			if (pgraft_reply_is_held())
				pgraft_reply_settle(pgraft_prepare_end());
			pgraft_subscription_prepared();
			pgraft_commit_end();
			break;
		case XACT_EVENT_ABORT:
			pgraft_reply_rolled_back();
			pgraft_commit_end();
			break;
		default:
			break;
	}
}

static bool
finishes_prepared(Node *statement)
{
	TransactionStmtKind kind;

	if (!IsA(statement, TransactionStmt))
		return false;
	kind = ((TransactionStmt *) statement)->kind;
	return kind == TRANS_STMT_COMMIT_PREPARED || kind == TRANS_STMT_ROLLBACK_PREPARED;
}

/* COMMIT PREPARED and ROLLBACK PREPARED run in a transaction without an id, which before_record() skips. */
static void
process_utility(PlannedStmt *statement, const char *query, bool read_only, ProcessUtilityContext context,
				ParamListInfo params, QueryEnvironment *environment, DestReceiver *dest, QueryCompletion *completion)
{
	const volatile ProcessUtility_hook_type run =
		previous_utility_hook ? previous_utility_hook : standard_ProcessUtility;

	/* A session that was open during the promotion may create a file before the role worker's next step. */
	if (is_gated())
		pgraft_skip_object_ids();
	if (!finishes_prepared(statement->utilityStmt) || !is_gated())
	{
		run(statement, query, read_only, context, params, environment, dest, completion);
		return;
	}
	pass_gate(PGRAFT_RECORD_FINISH_PREPARED);
	PG_TRY();
	{
		run(statement, query, read_only, context, params, environment, dest, completion);
	}
	PG_CATCH();
	{
		/* Behind a savepoint, no end of the transaction follows. */
		pgraft_signals_resume(false);
		pgraft_commit_end();
		PG_RE_THROW();
	}
	PG_END_TRY();
	pgraft_signals_resume(false);
	pgraft_reply_settle(XactLastRecEnd);
	pgraft_commit_end();
}

/* Local sessions are not delayed or refused: they are administrators, who want to see the server as it is. */
static bool
is_remote(const Port *port)
{
	return port->raddr.addr.ss_family != AF_UNIX;
}

/*
 * With an equal share among hundreds of busy sessions, the consensus worker would run too seldom to keep the lease
 * (R15).  A process without privileges cannot raise its priority, so the sessions lower theirs.
 */
static void
yield_to_server(void)
{
	errno = 0;
	if (nice(APPLICATION_NICENESS) == -1 && errno != 0)
		ereport(DEBUG1, errmsg("pgraft: could not lower the priority of this session: %m"));
}

static void
check_login(Port *port, int status)
{
	bool is_application;

	if (previous_authentication_hook)
		previous_authentication_hook(port, status);
	if (pgraft_shared == NULL || status != STATUS_OK)
		return;
	pgraft_termination_install();
	is_application = is_remote(port) && pgraft_is_application(port);
	if (!am_walsender)
		pgraft_answer_gate_install(is_application);
	if (is_application)
	{
		pgraft_removal_admit();
		yield_to_server();
	}
	if (am_walsender)
		pgraft_stream_admit(port);
	else if (is_remote(port))
		pgraft_login_await_promotion();
}

void
pgraft_gate_install(void)
{
	RegisterXactCallback(check_transaction, NULL);
	previous_utility_hook = ProcessUtility_hook;
	ProcessUtility_hook = process_utility;
	previous_authentication_hook = ClientAuthentication_hook;
	ClientAuthentication_hook = check_login;
}
