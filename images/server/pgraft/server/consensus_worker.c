/*
 * consensus_worker.c
 *	  Background worker "pgraft consensus": runs libraft in a libuv loop.  bridge.c connects it to shared memory.
 *
 * It starts with the postmaster, also in recovery, never blocks and never touches a database.  No ereport(ERROR) may
 * escape a libuv or libraft callback.  An unrecoverable error exits with status 1, so that PostgreSQL restarts the
 * worker and not the server.  libuv's threads must not run PostgreSQL's signal handlers, so they are created while all
 * signals are blocked.
 */
#include "postgres.h"

#include <signal.h>
#include <unistd.h>
#include <uv.h>

#include "access/xlog.h"
#include "libpq/pqsignal.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "postmaster/postmaster.h"
#include "storage/ipc.h"
#include "utils/resowner.h"

#include "net/consensus/consensus.h"
#include "net/files.h"
#include "server/bridge.h"
#include "server/crypto.h"
#include "server/hang_watch.h"
#include "server/history.h"
#include "server/identity.h"
#include "server/last_watch.h"
#include "server/settings.h"
#include "server/shared.h"

PGDLLEXPORT _Noreturn void pgraft_consensus_main(Datum arg);

static volatile sig_atomic_t stop_requested;
static volatile sig_atomic_t reload_requested;

static void
request_stop(SIGNAL_ARGS)
{
	stop_requested = 1;
	pgraft_wake_consensus();
}

/* A reload rereads only the key file and the links file.  All else is fixed until the worker restarts. */
static void
request_reload(SIGNAL_ARGS)
{
	reload_requested = 1;
	pgraft_wake_consensus();
}

static void
fatal(const char *message)
{
	ereport(LOG, errmsg("pgraft consensus stops: %s", message), errhint("It restarts in a second."));
	proc_exit(1);
}

static void
reload_keys(void)
{
	PgraftKeys keys;
	char why[256];

	if (pgraft_read_keys(&keys, why, sizeof why))
		pgraft_consensus_use_keys(&keys);
	else
		ereport(LOG, errmsg("pgraft: %s", why),
				errhint("The keys that were in use are kept. Fix the file and reload the configuration."));
	explicit_bzero(&keys, sizeof keys);
}

static void
woken(uv_poll_t *poll, int status, int events)
{
	uint64 count;

	/* The count is irrelevant.  A failed read means that there is nothing to do. */
	if (read(pgraft_wake_fd(), &count, sizeof count) < 0)
		return;
	if (stop_requested)
	{
		pgraft_consensus_stop();
		return;
	}
	if (reload_requested)
	{
		reload_requested = 0;
		reload_keys();
		pgraft_consensus_reload_links();
	}
	pgraft_bridge_serve();
}

static void
postmaster_died(uv_poll_t *poll, int status, int events)
{
	proc_exit(1);
}

static void
nothing(uv_work_t *work)
{
}

static void
nothing_done(uv_work_t *work, int status)
{
}

/* libuv creates its thread pool on first use, with the signal mask of that moment. */
static void
make_pool(uv_loop_t *loop)
{
	static uv_work_t work;

	setenv("UV_THREADPOOL_SIZE", "12", 0);
	uv_queue_work(loop, &work, nothing, nothing_done);
}

/* A group that is recovered from this server's data starts with its promotion history.  Only recovery needs it here. */
static void
configure_recovery(PgraftConsensusConfig *config)
{
	static PgraftHistory history;
	char path[MAXPGPATH];

	snprintf(path, sizeof path, "%s/recover", pgraft_data_dir);
	if (!pgraft_file_exists(path))
		return;
	pgraft_history_load(&history);
	config->n_recover_entries = history.n;
	config->recover_entries = history.entries;
}

static void
configure(PgraftConsensusConfig *config)
{
	char why[256];
	char host[PGRAFT_ADDRESS_SIZE];

	memset(config, 0, sizeof *config);
	strlcpy(config->data_dir, pgraft_data_dir, sizeof config->data_dir);
	pgraft_own_identity(&config->self);
	pgraft_parsed_cluster(&config->initial_cluster);
	if (!pgraft_address_parse(pgraft_listen_address, host, sizeof host, &config->listen_port, why, sizeof why))
		fatal(why);
	strlcpy(config->listen_host, host, sizeof config->listen_host);
	if (pgraft_health_address[0] != '\0' &&
		!pgraft_address_parse(pgraft_health_address, host, sizeof host, &config->health_port, why, sizeof why))
		fatal(why);
	strlcpy(config->health_host, host, sizeof config->health_host);
	if (!pgraft_read_keys(&config->keys, why, sizeof why))
		fatal(why);
	strlcpy(config->links_file, pgraft_links_file, sizeof config->links_file);
	config->report_replica = pgraft_report_replica;
	config->crypto = &pgraft_server_crypto;
	config->election_timeout_ms = (unsigned) pgraft_election_timeout;
	config->heartbeat_interval_ms = (unsigned) pgraft_heartbeat_interval;
	config->snapshot_threshold = (unsigned) pgraft_snapshot_threshold;
	config->trailing_entries = (unsigned) pgraft_trailing_entries;
	config->system_identifier = GetSystemIdentifier();
	configure_recovery(config);
	pgraft_bridge_hooks(&config->hooks);
	config->hooks.fatal = fatal;
}

static void
on_worker_exit(int code, Datum arg)
{
	pgraft_bridge_end();
}

/*
 * While PostgreSQL is down, pgraft-voter acts as this member (voter/main.c), and the entry point stops it before
 * starting PostgreSQL.  The lock ensures that: two processes could vote twice.  A missing directory has no state to
 * lock.
 */
static void
become_member(void)
{
	int rc = pgraft_lock_directory(pgraft_data_dir, false);

	if (rc == EWOULDBLOCK)
		fatal("another process uses the Raft state of this server, see pgrep -x pgraft-voter");
	if (rc != 0 && rc != ENOENT)
		fatal(psprintf("could not lock \"%s\": %s", pgraft_data_dir, strerror(rc)));
}

/* At exit() libuv would join its threads, and one may be stuck in a DNS lookup. */
static void
exit_immediately(int code, Datum arg)
{
	_exit(code);
}

void
pgraft_consensus_main(Datum arg)
{
	static PgraftConsensusConfig config;
	uv_loop_t loop;
	uv_poll_t wake;
	uv_poll_t death;

	on_proc_exit(exit_immediately, (Datum) 0);
	pqsignal(SIGTERM, request_stop);
	pqsignal(SIGHUP, request_reload);
	if (uv_loop_init(&loop) != 0)
		fatal("could not make a libuv loop");
	make_pool(&loop);
	pgraft_last_watch_begin();
	BackgroundWorkerUnblockSignals();

	CurrentResourceOwner = ResourceOwnerCreate(NULL, "pgraft consensus");
	before_shmem_exit(on_worker_exit, (Datum) 0);
	pgraft_bridge_begin();

	become_member();
	configure(&config);
	uv_poll_init(&loop, &wake, pgraft_wake_fd());
	uv_poll_start(&wake, UV_READABLE, woken);
	uv_poll_init(&loop, &death, postmaster_alive_fds[POSTMASTER_FD_WATCH]);
	uv_poll_start(&death, UV_READABLE, postmaster_died);
	pgraft_consensus_start(&loop, &config);
	pgraft_hang_watch_begin(&loop);
	pgraft_wake_consensus();
	uv_run(&loop, UV_RUN_DEFAULT);
	if (pg_atomic_read_u32(&pgraft_shared->stop_is_planned) != 0)
		pgraft_consensus_announce_absence();
	pgraft_consensus_flush();

	/* Status 1 makes the postmaster restart a terminated worker, except during shutdown. */
	proc_exit(1);
}
