/*
 * module.c
 *	  pgraft: Raft inside PostgreSQL servers, so that they agree which of them is the primary.
 *
 * Two background workers do it: "pgraft consensus" (consensus_worker.c) speaks Raft with the other members, "pgraft
 * role" (role_worker.c) makes this server primary or standby.  They, and the SQL functions (sql_status.c, sql_admin.c),
 * share one struct (shared.h).  Decisions are pure functions in core/; net/ does sockets and libraft and does not know
 * PostgreSQL.
 */
#include "postgres.h"

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include "fmgr.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "utils/guc.h"

#include "server/consumer_gate.h"
#include "server/consumer_limit.h"
#include "server/database_copy.h"
#include "server/database_drop.h"
#include "server/exit_cause.h"
#include "server/first_snapshot.h"
#include "server/gate.h"
#include "server/migration_mark.h"
#include "server/pool.h"
#include "server/postmaster_probe.h"
#include "server/refused_statements.h"
#include "server/replay_waits.h"
#include "server/rewind_listing.h"
#include "server/role_settings.h"
#include "server/room_guard.h"
#include "server/room_workers.h"
#include "server/settings.h"
#include "server/shared.h"
#include "server/slot_copies.h"
#include "server/subscriptions.h"
#include "server/wal_receiver.h"
#include "server/way_in.h"

PG_MODULE_MAGIC;

/* Delay before a failed worker is restarted. */
#define RESTART_SECONDS 1

#define OPEN_FILES "/proc/self/fd"

static void
register_worker(const char *name, const char *function)
{
	BackgroundWorker worker;

	memset(&worker, 0, sizeof worker);
	strlcpy(worker.bgw_name, name, sizeof worker.bgw_name);
	strlcpy(worker.bgw_type, name, sizeof worker.bgw_type);
	strlcpy(worker.bgw_library_name, "pgraft", sizeof worker.bgw_library_name);
	strlcpy(worker.bgw_function_name, function, sizeof worker.bgw_function_name);
	worker.bgw_flags = BGWORKER_SHMEM_ACCESS;
	worker.bgw_start_time = BgWorkerStart_PostmasterStart;
	worker.bgw_restart_time = RESTART_SECONDS;
	RegisterBackgroundWorker(&worker);
}

/*
 * We read the server's structs as the headers define them.  Minor releases only add to them, so a newer server is fine,
 * but an older one may lack what we compiled against.  PostgreSQL itself checks only the major version.
 */
static void
refuse_older_server(void)
{
	if (atoi(GetConfigOption("server_version_num", false, false)) >= PG_VERSION_NUM)
		return;
	ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			errmsg("pgraft was built for PostgreSQL %s, and this server is older: %s", PG_VERSION,
				   GetConfigOption("server_version", false, false)),
			errhint("Rebuild the image, so that the server and its headers are of one release."));
}

/*
 * The entry point locks the data directory through a descriptor that all server processes inherit, so a free lock
 * proves that they have all exited.  Programs that they start (archive_command, COPY ...  TO PROGRAM) may outlive the
 * server, and must not keep the lock.
 */
static void
close_files_on_exec(void)
{
	DIR *directory = opendir(OPEN_FILES);
	struct dirent *entry;

	if (directory == NULL)
		ereport(FATAL, errcode_for_file_access(), errmsg("could not open directory \"%s\": %m", OPEN_FILES));
	while ((entry = readdir(directory)) != NULL)
	{
		int file = atoi(entry->d_name);
		int flags = file > STDERR_FILENO ? fcntl(file, F_GETFD) : -1;

		if (flags >= 0)
			(void) fcntl(file, F_SETFD, flags | FD_CLOEXEC);
	}
	closedir(directory);
}

void
_PG_init(void)
{
	refuse_older_server();
	/*
	 * When a session loads the library (CREATE EXTENSION, a function call), it is too late to request shared memory.  A
	 * single-user server (initdb, setting up a new cluster) has no workers and needs none.
	 */
	if (!process_shared_preload_libraries_in_progress || !IsPostmasterEnvironment)
		return;
	close_files_on_exec();
	pgraft_exit_cause_install();
	pgraft_define_settings();
	pgraft_shared_request();
	pgraft_pool_install();
	pgraft_gate_install();
	pgraft_room_guard_install();
	pgraft_rewind_listing_install();
	pgraft_consumer_limit_install();
	pgraft_role_settings_guard();
	pgraft_replay_waits_install();
	pgraft_first_snapshot_install();
	pgraft_refuse_statements();
	pgraft_database_copy_install();
	pgraft_migration_mark_install();
	pgraft_subscriptions_guard();
	pgraft_wal_receiver_preload();
	pgraft_room_workers_install();
	pgraft_postmaster_probe_install();
	register_worker("pgraft consensus", "pgraft_consensus_main");
	register_worker("pgraft role", "pgraft_role_main");
	pgraft_way_in_install();
	if (pgraft_logical_replication)
	{
		pgraft_consumer_gate_install();
		pgraft_slot_copies_install();
		pgraft_database_drop_install();
	}
}
