/*
 * last_watch.c
 *	  See last_watch.h.
 */
#include "postgres.h"

#include <signal.h>
#include <unistd.h>
#include <uv.h>

#include "miscadmin.h"

#include "net/clock.h"
#include "server/last_watch.h"
#include "server/progress_signs.h"
#include "server/shared.h"

/*
 * The looks are counted and not timed, so a machine that stood still loses only one.  They take longer than the first
 * timeout of R36, because that watch can name the cause.
 */
#define LOOK_INTERVAL_MS 1000
#define LOOKS			 15

/* The postmaster itself waits five seconds for a child that hangs. */
#define SHUTDOWN_MS 10000

/* A primary that awaits a voter has no lease, and is to keep running (R41).  A blocked worker renews neither time. */
static bool
is_promoted_without_lease(void)
{
	const volatile PgraftShared *shared = pgraft_shared;
	const int64_t lease_until_ms = (int64_t) pg_atomic_read_u64(&pgraft_shared->lease_until_ms);

	return shared->role.promoting_term != 0 && pgraft_now_ms() >= Max(lease_until_ms, shared->raft.awaited_until_ms);
}

/* The number of a postmaster that has died may belong to another process by now. */
static void
signal_postmaster(int signal)
{
	if (getppid() == PostmasterPid)
		kill(PostmasterPid, signal);
}

/* Only the main thread may call ereport().  An immediate shutdown needs a postmaster that runs and can log. */
static void
stop_server(void)
{
	static const char line[] = "LOG:  pgraft: this server stops, to come back as a standby: "
							   "its lease has run out, and its role worker hangs\n";
	ssize_t written pg_attribute_unused();

	if (pgraft_log_has_room(0))
		written = write(STDERR_FILENO, line, sizeof line - 1);
	signal_postmaster(SIGQUIT);
	uv_sleep(SHUTDOWN_MS);
	signal_postmaster(SIGKILL);
}

static void
watch(void *arg)
{
	int looks = 0;

	while (looks < LOOKS)
	{
		const uint32 before = pg_atomic_read_u32(&pgraft_shared->role_progress);

		uv_sleep(LOOK_INTERVAL_MS);
		if (pg_atomic_read_u32(&pgraft_shared->role_progress) == before && is_promoted_without_lease())
			looks++;
		else
			looks = 0;
	}
	stop_server();
}

void
pgraft_last_watch_begin(void)
{
	uv_thread_t thread;
	const int error = uv_thread_create(&thread, watch, NULL);

	/* The worker's own work matters more. */
	if (error != 0)
		ereport(WARNING, errmsg("pgraft: could not start the thread that watches the lease: %s", uv_strerror(error)));
}
