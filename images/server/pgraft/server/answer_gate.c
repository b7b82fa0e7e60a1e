/*
 * answer_gate.c
 *	  See answer_gate.h.
 *
 * Each message is checked on its way into libpq's buffer, and so after the reads on which it rests.  No hook of the
 * executor would see errors, notifications, or a statement that began before the promotion.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "libpq/libpq.h"
#include "libpq/protocol.h"
#include "miscadmin.h"
#include "storage/pmsignal.h"
#include "utils/wait_event.h"

#include "net/clock.h"
#include "server/answer_gate.h"
#include "server/confirm.h"
#include "server/shared.h"
#include "server/termination.h"

/* How often a waiting session looks for interrupts and for its client. */
#define POLL_MS 100

/* Standbys that take longer to confirm a promotion are replaying or being cloned, and milliseconds do not count. */
#define EAGER_MS 2000

static PQcommMethods methods;
static const PQcommMethods *original_methods;
static bool awaits_promotion;
static bool withheld; /* a message was dropped, so the session ends */

/* A later change of the members keeps that WAL on a majority (R13), so the answer is final. */
static bool
is_promotion_confirmed(void)
{
	if (pg_atomic_read_u32(&pgraft_shared->promotion_confirmed) != 0)
		return true;
	if (!pgraft_is_confirmed(pg_atomic_read_u64(&pgraft_shared->promotion_end)))
		return false;
	if (pg_atomic_exchange_u32(&pgraft_shared->promotion_confirmed, 1) == 0)
		ConditionVariableBroadcast(&pgraft_shared->commits_released);
	return true;
}

bool
pgraft_answers_tick(void)
{
	static int64_t began_ms;

	/* The skip of object ids is flushed by now (R26), so this is behind the fork. */
	if (pg_atomic_read_u64(&pgraft_shared->promotion_end) == InvalidXLogRecPtr)
	{
		pg_atomic_write_u64(&pgraft_shared->promotion_end, GetFlushRecPtr(NULL));
		began_ms = pgraft_now_ms();
	}
	return !is_promotion_confirmed() && pgraft_now_ms() - began_ms < EAGER_MS;
}

void
pgraft_answers_close(void)
{
	pg_atomic_exchange_u32(&pgraft_shared->answers_closed, 1);
}

static bool
is_report(char type)
{
	return type == PqMsg_ErrorResponse || type == PqMsg_NoticeResponse;
}

/* False if the session has to end instead. */
static bool
await_confirmed_promotion(char type)
{
	static uint32 wait_event;

	/* Elsewhere an error would replace another one, or deny a commit that has happened. */
	const bool may_fail = IsTransactionState() && !is_report(type) && type != PqMsg_CommandComplete;

	while (!is_promotion_confirmed())
	{
		if (may_fail)
			CHECK_FOR_INTERRUPTS();
		if (CritSectionCount > 0 || ProcDiePending || QueryCancelPending || TransactionTimeoutPending ||
			!pq_check_connection())
			return false;
		if (wait_event == 0)
			wait_event = WaitEventExtensionNew("PgraftMajority");
		HOLD_INTERRUPTS();
		ConditionVariablePrepareToSleep(&pgraft_shared->commits_released);
		if (pg_atomic_read_u32(&pgraft_shared->promotion_confirmed) == 0)
			ConditionVariableTimedSleep(&pgraft_shared->commits_released, POLL_MS, wait_event);
		ConditionVariableCancelSleep();
		RESUME_INTERRUPTS();

		/* The sleep may have consumed a wake-up that was meant for the caller. */
		SetLatch(MyLatch);
	}
	awaits_promotion = false;
	return true;
}

/*
 * Waiting commits learn of the postmaster's death from a pipe, earlier than the signal tells PostmasterIsAlive().  Reading
 * that pipe is a system call, so it is left out while no transaction has ended since the last check.
 */
static bool
may_show_abandoned_commits(void)
{
	static uint64 checked;
	const uint64 ended = ((volatile TransamVariablesData *) TransamVariables)->xactCompletionCount;

	if (ended == checked)
		return false;
	pg_read_barrier();
	if (pg_atomic_read_u32(&pgraft_shared->answers_closed) != 0 || !PostmasterIsAliveInternal())
		return true;
	checked = ended;
	return false;
}

static bool
may_send(char type)
{
	/* A cancel, a refusal or a shutdown says nothing of the data.  The last may come from a signal handler. */
	if (is_report(type) && ERRCODE_TO_CATEGORY(geterrcode()) == ERRCODE_OPERATOR_INTERVENTION)
		return true;

	/* A refused login must not wait: it may hold a connection that is reserved for administrators or pg_rewind. */
	if (is_report(type) && IsInitProcessingMode())
		return true;
	if (withheld)
		return false;

	/* ReadyForQuery only ends what has passed.  A login waits at its next message, outside its transaction. */
	if (type == PqMsg_ReadyForQuery || type == PqMsg_AuthenticationRequest || RecoveryInProgress())
		return true;
	return (!awaits_promotion || await_confirmed_promotion(type)) && !may_show_abandoned_commits();
}

static int
put(char type, const char *bytes, size_t length)
{
	if (may_send(type))
		return original_methods->putmessage(type, bytes, length);
	withheld = true;
	pgraft_terminate_self();
	return 0;
}

/* Its metrics and alerts matter most while no majority confirms. */
static bool
is_exporter(void)
{
	return strcmp(MyProcPort->user_name, "pgraft_exporter") == 0 && strcmp(MyProcPort->database_name, "postgres") == 0;
}

void
pgraft_answer_gate_install(bool is_application)
{
	awaits_promotion = is_application && !is_exporter();
	original_methods = PqCommMethods;
	methods = *original_methods;
	methods.putmessage = put;
	PqCommMethods = &methods;
}
