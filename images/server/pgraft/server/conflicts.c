/*
 * conflicts.c
 *	  See conflicts.h.
 *
 * A query cancelled by a recovery conflict ends at its next check for interrupts.  A session that is blocked writing to
 * its client makes no such check, and reacts only to termination.  So we terminate sessions that are still writing some
 * time after the cancel.
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"
#include "storage/proc.h"
#include "storage/procarray.h"
#include "storage/procsignal.h"
#include "utils/wait_event.h"

#include "net/clock.h"
#include "server/conflicts.h"
#include "server/process_text.h"
#include "server/shared.h"

/* Time for a cancelled query to end, and the longest gap between two checks that count as the same wait. */
#define CANCEL_MS	 50
#define SAME_WAIT_MS 1000

/* Grace period for a client that is merely slow. */
#define OVERDUE_MS 5000

static int64_t waits_since_ms; /* start of the startup process's wait, or the last termination */

const PGPROC *
pgraft_startup_process(void)
{
	uint32 number = pg_atomic_read_u32(&pgraft_shared->startup_proc);

	return number == 0 ? NULL : GetPGProcByNumber((ProcNumber) number - 1);
}

/* Wait events that mean the startup process is blocked by queries. */
static bool
is_conflict(uint32 event)
{
	return event == WAIT_EVENT_RECOVERY_CONFLICT_SNAPSHOT || event == WAIT_EVENT_RECOVERY_CONFLICT_TABLESPACE ||
		   event == WAIT_EVENT_BUFFER_PIN || (event & 0xFF000000) == PG_WAIT_LOCK;
}

static bool
writes_to_client(const PGPROC *proc)
{
	return proc->pid != 0 && proc->wait_event_info == WAIT_EVENT_CLIENT_WRITE;
}

/* Is a session that PostgreSQL has cancelled still writing to its client? */
static bool
has_overdue_writer(void)
{
	for (int i = 0; i < MaxBackends; i++)
	{
		const PGPROC *proc = GetPGProcByNumber(i);

		if (proc->recoveryConflictPending && writes_to_client(proc))
			return true;
	}
	return false;
}

/* While it waits for the sessions of a dropped database, the startup process sleeps without a wait event. */
static bool
awaits_end_of_session(uint32 event)
{
	return event == 0 && has_overdue_writer();
}

/* How long the startup process has been seen waiting for sessions. */
static int64_t
waiting_ms(bool waits)
{
	static int64_t checked_ms;
	int64_t now = pgraft_now_ms();

	if (!waits || now - checked_ms > SAME_WAIT_MS)
		waits_since_ms = now;
	checked_ms = now;
	return now - waits_since_ms;
}

/*
 * A session without a database (a base backup) holds no snapshot or lock, but can still block a signal barrier.  With
 * only_cancelled, terminates only sessions that PostgreSQL itself has cancelled.
 */
static void
terminate_blocked_writers(bool barrier, bool only_cancelled)
{
	char text[256];

	for (int i = 0; i < MaxBackends; i++)
	{
		PGPROC *proc = GetPGProcByNumber(i);
		pid_t pid = proc->pid;

		if (pid == 0 || !writes_to_client(proc) || (proc->databaseId == InvalidOid && !barrier) ||
			(only_cancelled && !proc->recoveryConflictPending))
			continue;
		pgraft_process_text(proc, text, sizeof text);
		kill(pid, SIGTERM);
		ereport(LOG,
				errmsg("pgraft: replay waits for a session whose client has stopped reading: %s is terminated", text));
	}
	waits_since_ms = pgraft_now_ms();
}

/*
 * The startup process is not notified when a snapshot ends.  It polls with a backoff of up to a second, which our
 * signal cuts short.
 */
void
pgraft_end_conflicts(void)
{
	const PGPROC *startup = pgraft_startup_process();
	uint32 event = startup == NULL ? 0 : startup->wait_event_info;
	bool barrier = event == WAIT_EVENT_PROC_SIGNAL_BARRIER;
	bool conflict = is_conflict(event);

	if (waiting_ms(barrier || conflict || awaits_end_of_session(event)) >= CANCEL_MS)
		terminate_blocked_writers(barrier, !barrier && !conflict);
	if (!conflict)
		return;
	/* Do not set recoveryConflictPending: we rely on it to identify PostgreSQL's own cancels. */
	CancelDBBackends(InvalidOid, PROCSIG_RECOVERY_CONFLICT_SNAPSHOT, false);
	kill(startup->pid, SIGUSR1);
}

void
pgraft_end_overdue_writers(void)
{
	static int64_t since_ms;
	int64_t now = pgraft_now_ms();

	if (!has_overdue_writer())
		since_ms = now;
	else if (now - since_ms >= OVERDUE_MS)
		terminate_blocked_writers(false, true);
}

bool
pgraft_replay_is_in_conflict(void)
{
	const PGPROC *startup = pgraft_startup_process();

	return startup != NULL && is_conflict(startup->wait_event_info);
}

static bool
is_reading(const PGPROC *proc)
{
	return proc->pid != 0 && proc->databaseId != InvalidOid && TransactionIdIsValid(proc->xmin);
}

const PGPROC *
pgraft_replay_blocker(void)
{
	const PGPROC *startup = pgraft_startup_process();
	const PGPROC *reader = NULL;

	uint32 event = startup == NULL ? 0 : startup->wait_event_info;

	if (startup == NULL ||
		(!is_conflict(event) && event != WAIT_EVENT_PROC_SIGNAL_BARRIER && !awaits_end_of_session(event)))
		return NULL;
	for (int i = 0; i < MaxBackends; i++)
	{
		const PGPROC *proc = GetPGProcByNumber(i);

		if (writes_to_client(proc))
			return proc;
		if (reader == NULL && is_reading(proc))
			reader = proc;
	}
	return reader;
}
