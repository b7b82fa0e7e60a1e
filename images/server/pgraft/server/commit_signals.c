/*
 * commit_signals.c
 *	  See commit_signals.h.
 *
 * PostgreSQL has no hook between the wait and the moment at which the commit becomes visible.  So the handlers are
 * replaced for the length of the commit, which also covers background workers with handlers of their own.  While a
 * signal is deferred, a timer checks whether it can be delivered early.  PostgreSQL's own timeouts cannot be set in a
 * signal handler.
 */
#include "postgres.h"

#include <fcntl.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>

#include "miscadmin.h"
#include "replication/syncrep.h"
#include "replication/walsender_private.h"
#include "storage/proc.h"
#include "utils/pidfile.h"
#include "utils/wait_event.h"

#include "server/answer_gate.h"
#include "server/commit_signals.h"

#define CHECK_SIGNAL	SIGRTMIN
#define CHECK_NS		(100 * 1000 * 1000)
#define WAIT_CLASS_MASK 0xFF000000U

static const struct itimerspec repeating = {.it_value.tv_nsec = CHECK_NS, .it_interval.tv_nsec = CHECK_NS};
static const struct itimerspec stopped;

static timer_t check_timer;
static struct sigaction original_cancel;
static struct sigaction original_termination;
static volatile sig_atomic_t deferring;
static volatile sig_atomic_t cancelled;
static volatile sig_atomic_t terminated;

static void
defer(int signal)
{
	const int saved_errno = errno;

	/* Only once, or a stream of signals would put the check off for ever. */
	if (!cancelled && !terminated)
		(void) timer_settime(check_timer, 0, &repeating, NULL);
	if (signal == SIGINT)
		cancelled = true;
	else
		terminated = true;
	errno = saved_errno;
}

/* The postmaster notes its shutdown there before it signals.  A sender's pid would not do, since signals merge. */
static bool
is_server_stopping(void)
{
	char text[3 * MAXPGPATH];
	const int file = open("postmaster.pid", O_RDONLY | O_CLOEXEC);
	ssize_t size;

	if (file < 0)
		return false;
	size = read(file, text, sizeof text - 1);
	close(file);
	text[Max(size, 0)] = '\0';
	return strstr(text, "\n" PM_STATUS_STOPPING) != NULL;
}

/* It waits for a lock, as NOTIFY does, and checks for interrupts next.  Or it is sending an error already. */
static bool
would_roll_back(void)
{
	const uint32 event = *my_wait_event_info;

	if (MyBackendType != B_BACKEND)
		return false;
	return event == WAIT_EVENT_CLIENT_WRITE ||
		   ((event & WAIT_CLASS_MASK) == PG_WAIT_LOCK && INTERRUPTS_CAN_BE_PROCESSED());
}

static bool
awaits_standbys(void)
{
	return *my_wait_event_info == WAIT_EVENT_SYNC_REP;
}

/* With remote_apply the wait outlasts the confirmation.  A handler can take no lock, and the position only rises. */
static bool
awaits_only_replay(void)
{
	return awaits_standbys() && ((volatile WalSndCtlData *) WalSndCtl)->lsn[SYNC_REP_WAIT_FLUSH] >= MyProc->waitLSN;
}

static void
check_deferred(int signal)
{
	const int saved_errno = errno;

	if (!deferring || !(cancelled || terminated))
		return;
	if (would_roll_back())
		pgraft_signals_resume(true);
	else if (awaits_only_replay())
	{
		QueryCancelPending = true;
		SetLatch(MyLatch);
	}
	else if (terminated && awaits_standbys() && is_server_stopping())
	{
		pgraft_answers_close();
		pgraft_signals_resume(true);
	}
	errno = saved_errno;
}

static void
handle(int signal, void (*handler)(int), struct sigaction *original)
{
	struct sigaction action = {.sa_handler = handler, .sa_flags = SA_RESTART};

	sigemptyset(&action.sa_mask);
	sigaddset(&action.sa_mask, SIGINT);
	sigaddset(&action.sa_mask, SIGTERM);
	sigaddset(&action.sa_mask, CHECK_SIGNAL);
	(void) sigaction(signal, &action, original);
}

static void
ensure_timer(void)
{
	static bool has_timer;
	struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = CHECK_SIGNAL};

	if (has_timer)
		return;
	if (timer_create(CLOCK_MONOTONIC, &event, &check_timer) != 0)
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_RESOURCES), errmsg("could not create the timer for a commit: %m"),
				errhint("Raise the container's limit of pending signals (ulimit -i)."));
	handle(CHECK_SIGNAL, check_deferred, NULL);
	has_timer = true;
}

void
pgraft_signals_defer(void)
{
	if (deferring)
		return;
	ensure_timer();
	CHECK_FOR_INTERRUPTS();
	handle(SIGINT, defer, &original_cancel);
	handle(SIGTERM, defer, &original_termination);
	deferring = true;

	/* These came after the check, or while interrupts are held. */
	if (QueryCancelPending)
		defer(SIGINT);
	if (ProcDiePending)
		defer(SIGTERM);
	QueryCancelPending = ProcDiePending = false;
}

void
pgraft_signals_resume(bool statement_goes_on)
{
	if (!deferring)
		return;
	deferring = false;

	/* check_deferred() may have set it for a wait that was just ending. */
	QueryCancelPending = false;
	(void) sigaction(SIGINT, &original_cancel, NULL);
	(void) sigaction(SIGTERM, &original_termination, NULL);
	if (!cancelled && !terminated)
		return;
	(void) timer_settime(check_timer, 0, &stopped, NULL);
	if (cancelled && statement_goes_on)
		(void) raise(SIGINT);
	if (terminated)
		(void) raise(SIGTERM);
	cancelled = terminated = false;
}
