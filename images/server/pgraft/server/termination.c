/*
 * termination.c
 *	  See termination.h.
 *
 * PostgreSQL sends an error with interrupts held, and before it aborts the transaction.  If the client has stopped
 * reading, the session keeps its snapshot and its locks, and ignores termination.  Shutting the socket down makes that
 * write fail, as if the client had gone.
 *
 * The report of the termination can block too, and then takes another SIGTERM.  A fast shutdown sends only one, so a
 * timer repeats it.  PostgreSQL's own timeouts cannot be set in a signal handler.
 */
#include "postgres.h"

#include <signal.h>
#include <sys/socket.h>
#include <time.h>

#include "libpq/libpq-be.h"
#include "miscadmin.h"
#include "storage/latch.h"
#include "tcop/tcopprot.h"
#include "utils/wait_event.h"

#include "server/termination.h"

/* Time for a client that is merely slow to read why its session ends. */
static const struct itimerspec repeat_after = {.it_value.tv_sec = 1};

static timer_t repeat_timer;
static bool has_timer;

/* pqsignal() preserves errno. */
static void
terminate(SIGNAL_ARGS)
{
	if (InterruptHoldoffCount > 0 && *my_wait_event_info == WAIT_EVENT_CLIENT_WRITE)
		(void) shutdown(MyProcPort->sock, SHUT_RDWR);
	if (has_timer)
		(void) timer_settime(repeat_timer, 0, &repeat_after, NULL);
	die(postgres_signal_arg);
}

void
pgraft_termination_install(void)
{
	struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGTERM};

	/* No reason to refuse a login. */
	has_timer = timer_create(CLOCK_MONOTONIC, &event, &repeat_timer) == 0;
	if (!has_timer)
		ereport(DEBUG1, errmsg("pgraft: could not create the timer of this session: %m"));
	pqsignal(SIGTERM, terminate);
}

void
pgraft_terminate_self(void)
{
	ProcDiePending = true;
	InterruptPending = true;
	SetLatch(MyLatch);
}
