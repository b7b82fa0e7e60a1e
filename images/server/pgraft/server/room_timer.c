/*
 * room_timer.c
 *	  See room_timer.h.
 *
 * The timer is not stopped after a statement, so most statements cost no system call.
 */
#include "postgres.h"

#include <signal.h>
#include <time.h>

#include "server/room_timer.h"
#include "server/room_watch.h"

/* commit_signals.c has SIGRTMIN. */
#define CHECK_SIGNAL (SIGRTMIN + 1)

static timer_t timer;
static void (*volatile on_expiry)(void); /* NULL until the timer exists */
static volatile sig_atomic_t is_set;

/* This server's disk is measured anew, because a file outside PostgreSQL can take all its room between two reports. */
static int
next_check_ms(void)
{
	PgraftRooms rooms;
	PgraftRoom here;

	if (!pgraft_copy_rooms(&rooms))
		return 1;
	return pgraft_room_check_ms(&rooms, pgraft_measure_disk(&here) ? here.spare : PGRAFT_ROOM_UNKNOWN);
}

static void
expire(int signal)
{
	const int saved_errno = errno;

	is_set = false;
	on_expiry();
	errno = saved_errno;
}

static bool
create_timer(void)
{
	struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = CHECK_SIGNAL};
	const struct sigaction action = {.sa_handler = expire, .sa_flags = SA_RESTART};

	(void) sigaction(CHECK_SIGNAL, &action, NULL);
	return timer_create(CLOCK_MONOTONIC, &event, &timer) == 0;
}

/* Without a timer the statement runs unguarded, which is no reason to refuse it. */
void
pgraft_room_timer_set(void (*handler)(void))
{
	struct itimerspec once = {0};
	int ms;

	if (is_set || (on_expiry == NULL && !create_timer()))
		return;
	on_expiry = handler;
	ms = next_check_ms();
	once.it_value = (struct timespec){.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000L};
	is_set = true;
	(void) timer_settime(timer, 0, &once, NULL);
}
