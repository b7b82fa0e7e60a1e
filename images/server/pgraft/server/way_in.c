/*
 * way_in.c
 *	  See way_in.h.
 *
 * Restoring a dump changes the password of pgraft_replication.  Revoking privileges or dropping the extension also
 * locks the standbys out.  That goes unnoticed until a standby reconnects, and then it cannot report the problem.  So
 * the primary checks every few seconds, and writes only what is missing.  The worker exits after each check, because a
 * permanent session would prevent using database postgres as a template.
 *
 * The worker is registered at startup, so it keeps its slot of max_worker_processes between checks, however many workers
 * other extensions start.  The postmaster starts it again only after an exit with status 1.
 *
 * Between two checks, the slot also serves the sweep of counter_sweep.h, which needs a new process for each database.  So
 * the worker is restarted after a second, and waits without a connection until it has work.
 */
#include "postgres.h"

#include "access/xact.h"
#include "common/string.h"
#include "executor/spi.h"
#include "libpq/crypt.h"
#include "libpq/scram.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "storage/fd.h"
#include "storage/ipc.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/snapmgr.h"

#include "net/clock.h"
#include "server/counter_sweep.h"
#include "server/gate.h"
#include "server/latch_wait.h"
#include "server/settings.h"
#include "server/shared.h"
#include "server/way_in.h"

PGDLLEXPORT _Noreturn void pgraft_way_in_main(Datum arg);

#define WORKER_NAME		"pgraft way in"
#define RESTART_SECONDS 1
#define CHECK_MS		10000
#define COMMITS_POLL_MS 100
#define WORK_POLL_MS	1000
#define PASSWORD_SIZE	1024

static emit_log_hook_type previous_log_hook;

/* Overrides any server-wide or per-database defaults. */
static const char *const session_settings[][2] = {
	{"search_path", "public"},
	{"event_triggers", "off"},
	{"default_transaction_read_only", "off"},
	{"transaction_read_only", "off"},
	{"statement_timeout", "0"},
	{"lock_timeout", "5s"},
	{"transaction_timeout", "0"},
	/* The line about a wait would have the statement, and so the verifier of the password. */
	{"log_lock_waits", "off"},
	/* The standby that would confirm the commit may be the one that is locked out. */
	{"synchronous_commit", "local"},
	/* The password is random: more rounds protect nothing, and cost each stream time. */
	{"scram_iterations", "1"},
	/* An audit would record every check.  A repair resets this.  PostgreSQL accepts the name without that library. */
	{"pgaudit.log", "none"},
};

/* The postmaster would log each regular exit.  A check that fails has logged its own error. */
static void
hide_regular_exit(ErrorData *report)
{
	if (!IsUnderPostmaster && report->message_id != NULL &&
		strcmp(report->message_id, "%s (PID %d) exited with exit code %d") == 0 &&
		strstr(report->message, WORKER_NAME) != NULL && pg_str_endswith(report->message, " 1"))
		report->output_to_server = false;
	else if (previous_log_hook)
		previous_log_hook(report);
}

void
pgraft_way_in_install(void)
{
	BackgroundWorker worker = {
		.bgw_name = WORKER_NAME,
		.bgw_type = WORKER_NAME,
		.bgw_library_name = "pgraft",
		.bgw_function_name = "pgraft_way_in_main",
		.bgw_flags = BGWORKER_SHMEM_ACCESS | BGWORKER_BACKEND_DATABASE_CONNECTION,
		.bgw_start_time = BgWorkerStart_RecoveryFinished,
		.bgw_restart_time = RESTART_SECONDS,
	};

	RegisterBackgroundWorker(&worker);
	previous_log_hook = emit_log_hook;
	emit_log_hook = hide_regular_exit;
}

static bool
check_is_due(void)
{
	return pgraft_now_ms() >= pgraft_shared->next_way_in_check_ms;
}

/* Exits at a shutdown, without the FATAL message that die() would log. */
static void
await_work(void)
{
	pqsignal(SIGTERM, SignalHandlerForShutdownRequest);
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	BackgroundWorkerUnblockSignals();
	while (!ShutdownRequestPending && !(pgraft_commits_open() && (check_is_due() || pgraft_sweep_is_due())))
	{
		pgraft_latch_wait("PgraftWayIn", pgraft_commits_open() ? WORK_POLL_MS : COMMITS_POLL_MS);
		if (ConfigReloadPending)
		{
			ConfigReloadPending = false;
			ProcessConfigFile(PGC_SIGHUP);
		}
	}
	pqsignal(SIGTERM, die);
	if (ShutdownRequestPending)
		proc_exit(1);
}

/* Reads the SQL script that is installed with the extension. */
static char *
read_statements(void)
{
	char share[MAXPGPATH];
	char path[MAXPGPATH];
	char block[1024];
	StringInfoData text;
	FILE *file;
	size_t length;

	get_share_path(my_exec_path, share);
	snprintf(path, sizeof path, "%s/extension/pgraft-way-in.sql", share);
	file = AllocateFile(path, "r");
	if (file == NULL)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not open file \"%s\": %m", path));
	initStringInfo(&text);
	while ((length = fread(block, 1, sizeof block, file)) > 0)
		appendBinaryStringInfo(&text, block, (int) length);
	FreeFile(file);
	return text.data;
}

/* Parses the passfile line `*:*:*:<role>:<password>`, in which ':' and '\' are escaped.  False without a password. */
static bool
read_password(char *password, size_t size)
{
	FILE *file = AllocateFile(pgraft_replication_passfile, "r");
	char line[PASSWORD_SIZE];
	char *from = line;
	size_t length = 0;

	if (file == NULL)
		return false;
	if (fgets(line, sizeof line, file) == NULL)
		line[0] = '\0';
	FreeFile(file);
	for (int colons = 0; colons < 4 && from != NULL; colons++)
		from = (from = strchr(from, ':')) == NULL ? NULL : from + 1;
	for (; from != NULL && *from != '\0' && *from != '\n' && length < size - 1; from++)
	{
		if (*from == '\\' && from[1] != '\0')
			from++;
		password[length++] = *from;
	}
	password[length] = '\0';
	return length > 0;
}

static void
execute(const char *statements)
{
	int result = SPI_execute(statements, false, 0);

	if (result < 0)
		elog(ERROR, "SPI_execute returned %s", SPI_result_code_string(result));
}

static void
set_password(void)
{
	char password[PASSWORD_SIZE];
	const char *detail;
	char *secret;

	if (!read_password(password, sizeof password))
	{
		ereport(WARNING,
				errmsg("pgraft: the password of role %s cannot be checked: \"%s\" is missing or damaged",
					   pgraft_replication_user, pgraft_replication_passfile),
				errhint("npm start sends the secrets again."));
		return;
	}
	secret = get_role_password(pgraft_replication_user, &detail);
	if (secret != NULL && get_password_type(secret) == PASSWORD_TYPE_SCRAM_SHA_256 &&
		scram_verify_plain_password(pgraft_replication_user, password, secret))
		return;
	ereport(LOG, errmsg("pgraft: the password of role %s was changed; restoring the cluster's password",
						pgraft_replication_user));
	execute("RESET pgaudit.log");
	execute(psprintf("ALTER ROLE %s PASSWORD %s", quote_identifier(pgraft_replication_user),
					 quote_literal_cstr(pg_be_scram_build_secret(password))));
}

void
pgraft_worker_connect(void)
{
	BackgroundWorkerInitializeConnection("postgres", NULL, BGWORKER_BYPASS_ALLOWCONN);
	for (size_t i = 0; i < lengthof(session_settings); i++)
		SetConfigOption(session_settings[i][0], session_settings[i][1], PGC_SUSET, PGC_S_SESSION);
}

static void
check(void)
{
	pgraft_shared->next_way_in_check_ms = pgraft_now_ms() + CHECK_MS;
	pgraft_worker_connect();
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	SPI_connect();
	execute(read_statements());
	CommandCounterIncrement();
	set_password();
	SPI_finish();
	PopActiveSnapshot();
	CommitTransactionCommand();
}

void
pgraft_way_in_main(Datum arg)
{
	await_work();
	if (check_is_due())
		check();
	else
		pgraft_sweep_continue(pgraft_shared->next_way_in_check_ms);
	proc_exit(1);
}
