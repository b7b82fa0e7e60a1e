/*
 * mailbox.c
 *	  See mailbox.h: the requesting side.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/proc.h"
#include "utils/timestamp.h"
#include "utils/wait_event.h"

#include "server/mailbox.h"

/* A consensus worker that was just restarted needs a second. */
#define TAKE_TIMEOUT_MS 15000

static bool
reply_is_sent(const PgraftMailbox *mailbox)
{
	PGPROC *owner = GetPGProcByNumber(mailbox->proc);

	return owner->pid != mailbox->pid || owner->wait_event_info == WAIT_EVENT_CLIENT_READ;
}

static bool
is_free(const PgraftMailbox *mailbox)
{
	return mailbox->state == PGRAFT_MAILBOX_FREE || mailbox->state == PGRAFT_MAILBOX_READ;
}

static void
fill_in(PgraftMailbox *mailbox, const PgraftRequest *request)
{
	memset(mailbox, 0, sizeof *mailbox);
	mailbox->ticket = ++pgraft_shared->mailbox_ticket;
	mailbox->proc = MyProcNumber;
	mailbox->pid = MyProcPid;
	mailbox->latch = MyLatch;
	mailbox->request = *request;
	mailbox->state = PGRAFT_MAILBOX_POSTED;
}

/* NULL: all are in use. */
static PgraftMailbox *
enqueue(const PgraftRequest *request)
{
	PgraftMailbox *mailbox = NULL;

	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	for (int i = 0; i < PGRAFT_CLIENT_MAILBOXES && (mailbox == NULL || mailbox->state != PGRAFT_MAILBOX_FREE); i++)
		if (is_free(&pgraft_shared->mailboxes[i]))
			mailbox = &pgraft_shared->mailboxes[i];
	if (mailbox != NULL)
		fill_in(mailbox, request);
	LWLockRelease(pgraft_shared->lock);
	if (mailbox != NULL)
		pgraft_wake_consensus();
	return mailbox;
}

/* Stops waiting for the outcome.  Returns true if the change may still be made. */
static bool
abandon(PgraftMailbox *mailbox)
{
	PgraftMailboxState state;

	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	state = mailbox->state;
	mailbox->state = state == PGRAFT_MAILBOX_TAKEN ? PGRAFT_MAILBOX_ABANDONED : PGRAFT_MAILBOX_FREE;
	LWLockRelease(pgraft_shared->lock);
	if (state == PGRAFT_MAILBOX_TAKEN)
		pgraft_wake_consensus();
	return state == PGRAFT_MAILBOX_TAKEN || state == PGRAFT_MAILBOX_DONE;
}

static void
abandon_with_warning(PgraftMailbox *mailbox)
{
	if (abandon(mailbox))
		ereport(WARNING, errcode(ERRCODE_T_R_STATEMENT_COMPLETION_UNKNOWN),
				errmsg("stopped waiting for the change of the cluster; it may have been made, or may still be made"),
				errhint("Check with SELECT * FROM pgraft_get_nodes() and pgraft_get_config()."));
}

/* Cleanup after an ERROR or FATAL during the wait, such as a recovery conflict. */
static void
interrupted(int code, Datum arg)
{
	PgraftMailbox *mailbox = (PgraftMailbox *) DatumGetPointer(arg);

	if (proc_exit_inprogress)
		abandon(mailbox);
	else
		abandon_with_warning(mailbox);
}

/* Returns the state of the mailbox.  An outcome is returned only once. */
static PgraftMailboxState
read_mailbox(PgraftMailbox *mailbox, PgraftOutcome *outcome)
{
	PgraftMailboxState state;

	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	state = mailbox->state;
	if (state == PGRAFT_MAILBOX_DONE)
	{
		*outcome = mailbox->outcome;
		mailbox->state = PGRAFT_MAILBOX_READ;
	}
	LWLockRelease(pgraft_shared->lock);
	return state;
}

static void
check_interrupts(void)
{
	/* FATAL ends the session before its cleanup could warn. */
	if (ProcDiePending)
		ereport(WARNING, errcode(ERRCODE_T_R_STATEMENT_COMPLETION_UNKNOWN),
				errmsg("the session ends while it waits for a change of the cluster, which may still be made"));
	CHECK_FOR_INTERRUPTS();
}

static void
await(PgraftMailbox *mailbox, PgraftOutcome *outcome)
{
	static uint32 wait_event;
	TimestampTz deadline = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), TAKE_TIMEOUT_MS);
	PgraftMailboxState state;

	if (wait_event == 0)
		wait_event = WaitEventExtensionNew("PgraftChange");
	while ((state = read_mailbox(mailbox, outcome)) != PGRAFT_MAILBOX_DONE)
	{
		bool taken = state == PGRAFT_MAILBOX_TAKEN;
		long left = TimestampDifferenceMilliseconds(GetCurrentTimestamp(), deadline);

		if (!taken && left <= 0)
			ereport(ERROR, errcode(ERRCODE_CANNOT_CONNECT_NOW),
					errmsg("the consensus worker of this server did not take the request within %d s",
						   TAKE_TIMEOUT_MS / 1000),
					errdetail("Nothing was changed."), errhint("See pgraft_get_worker_state() and the server's log."));
		WaitLatch(MyLatch, WL_LATCH_SET | WL_EXIT_ON_PM_DEATH | (taken ? 0 : WL_TIMEOUT), left, wait_event);
		ResetLatch(MyLatch);
		check_interrupts();
	}
}

static int
sqlstate_of(PgraftOutcomeCode code)
{
	switch (code)
	{
		case PGRAFT_OUTCOME_INVALID:
			return ERRCODE_INVALID_PARAMETER_VALUE;
		case PGRAFT_OUTCOME_UNKNOWN:
			return ERRCODE_UNDEFINED_OBJECT;
		case PGRAFT_OUTCOME_DUPLICATE:
			return ERRCODE_DUPLICATE_OBJECT;
		case PGRAFT_OUTCOME_STATE:
			return ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE;
		case PGRAFT_OUTCOME_BUSY:
			return ERRCODE_OBJECT_IN_USE;
		case PGRAFT_OUTCOME_NO_LEADER:
			return ERRCODE_CANNOT_CONNECT_NOW;
		case PGRAFT_OUTCOME_UNSURE:
			return ERRCODE_T_R_STATEMENT_COMPLETION_UNKNOWN;
		case PGRAFT_OUTCOME_DONE:
			break;
	}
	return ERRCODE_INTERNAL_ERROR;
}

void
pgraft_mailbox_call(const PgraftRequest *request)
{
	PgraftMailbox *mailbox = enqueue(request);
	PgraftOutcome outcome;

	if (mailbox == NULL)
		ereport(ERROR, errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
				errmsg("%d sessions of this server wait for changes of the cluster already", PGRAFT_CLIENT_MAILBOXES),
				errhint("Try again when one of them has ended."));
	PG_ENSURE_ERROR_CLEANUP(interrupted, PointerGetDatum(mailbox));
	{
		await(mailbox, &outcome);
	}
	PG_END_ENSURE_ERROR_CLEANUP(interrupted, PointerGetDatum(mailbox));
	if (outcome.code != PGRAFT_OUTCOME_DONE)
		ereport(ERROR, errcode(sqlstate_of(outcome.code)), errmsg("%s", outcome.message),
				outcome.hint[0] != '\0' ? errhint("%s", outcome.hint) : 0);
}

bool
pgraft_mailbox_post(int index, const PgraftRequest *request)
{
	PgraftMailbox *mailbox = &pgraft_shared->mailboxes[index];
	bool posted;

	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	posted = is_free(mailbox);
	if (posted)
		fill_in(mailbox, request);
	LWLockRelease(pgraft_shared->lock);
	if (posted)
		pgraft_wake_consensus();
	return posted;
}

bool
pgraft_mailbox_poll(int index, PgraftOutcome *outcome)
{
	return read_mailbox(&pgraft_shared->mailboxes[index], outcome) == PGRAFT_MAILBOX_DONE;
}

/* A request that moves leadership completes when the new leader is known, shortly after this server steps down. */
static bool
is_pending(const PgraftMailbox *mailbox)
{
	switch (mailbox->state)
	{
		case PGRAFT_MAILBOX_FREE:
		case PGRAFT_MAILBOX_ABANDONED:
			return false;
		case PGRAFT_MAILBOX_POSTED:
		case PGRAFT_MAILBOX_TAKEN:
			return mailbox->request.kind == PGRAFT_REQUEST_TRANSFER ||
				   mailbox->request.kind == PGRAFT_REQUEST_REMOVE_NODE;
		case PGRAFT_MAILBOX_DONE:
		case PGRAFT_MAILBOX_READ:
			break;
	}
	return !reply_is_sent(mailbox);
}

bool
pgraft_mailbox_replies_pending(void)
{
	bool pending = false;

	LWLockAcquire(pgraft_shared->lock, LW_SHARED);
	for (int i = 0; i < PGRAFT_CLIENT_MAILBOXES; i++)
		pending = pending || is_pending(&pgraft_shared->mailboxes[i]);
	LWLockRelease(pgraft_shared->lock);
	return pending;
}
