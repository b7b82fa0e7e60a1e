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
 * The looks are counted and not timed, so a machine that stood still loses only one.  They take longer than the watch
 * of R36 needs, because that one can name the cause.
 */
#define LOOK_INTERVAL_MS 1000
#define LOOKS			 15

static bool
is_promoted_without_lease(void)
{
	const volatile PgraftRoleStatus *role = &pgraft_shared->role;

	return role->promoting_term != 0 && (uint64) pgraft_now_ms() >= pg_atomic_read_u64(&pgraft_shared->lease_until_ms);
}

/* Only the main thread may call ereport(). */
static void
stop_server(void)
{
	static const char line[] = "LOG:  pgraft: this server stops, to come back as a standby: "
							   "its lease has run out, and its role worker hangs\n";
	ssize_t written pg_attribute_unused();

	if (pgraft_log_has_room(0))
		written = write(STDERR_FILENO, line, sizeof line - 1);
	kill(PostmasterPid, SIGQUIT);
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

	if (error != 0)
		ereport(FATAL, errmsg("pgraft: could not start the thread that watches the lease: %s", uv_strerror(error)));
}
