/*
 * way_in.c
 *	  See way_in.h.
 *
 * Restoring a dump changes the password of pgraft_replication.  Revoking privileges or dropping the extension also
 * locks the standbys out.  That goes unnoticed until a standby reconnects, and then it cannot report the problem.  So
 * the primary checks every few seconds, and writes only what is missing.  The worker exits after each check, because a
 * permanent session would prevent using database postgres as a template.
 */
#include "postgres.h"

#include "access/xact.h"
#include "executor/spi.h"
#include "libpq/crypt.h"
#include "libpq/scram.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/fd.h"
#include "storage/ipc.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "net/clock.h"
#include "server/settings.h"
#include "server/way_in.h"

PGDLLEXPORT void pgraft_way_in_main(Datum arg) pg_attribute_noreturn();

#define POLL_MS		  10000
#define PASSWORD_SIZE 1024

/* Overrides any server-wide or per-database defaults. */
static const char *const session_settings[][2] = {
	{"search_path", "public"},
	{"event_triggers", "off"},
	{"default_transaction_read_only", "off"},
	{"transaction_read_only", "off"},
	{"statement_timeout", "0"},
	{"lock_timeout", "5s"},
	{"transaction_timeout", "0"},
	/* The standby that would confirm the commit may be the one that is locked out. */
	{"synchronous_commit", "local"},
	/* The password is random: more rounds protect nothing, and cost each stream time. */
	{"scram_iterations", "1"},
};

void
pgraft_keep_way_in(void)
{
	static int64_t checked_ms;
	static BackgroundWorkerHandle *last;
	BackgroundWorker worker = {
		.bgw_name = "pgraft way in",
		.bgw_type = "pgraft way in",
		.bgw_library_name = "pgraft",
		.bgw_function_name = "pgraft_way_in_main",
		.bgw_flags = BGWORKER_SHMEM_ACCESS | BGWORKER_BACKEND_DATABASE_CONNECTION,
		.bgw_start_time = BgWorkerStart_RecoveryFinished,
		.bgw_restart_time = BGW_NEVER_RESTART,
	};
	int64_t now = pgraft_now_ms();
	MemoryContext caller;
	pid_t pid;

	if (checked_ms != 0 && now - checked_ms < POLL_MS)
		return;
	checked_ms = now;
	if (last != NULL && GetBackgroundWorkerPid(last, &pid) != BGWH_STOPPED)
		return;
	if (last != NULL)
		pfree(last);
	last = NULL;
	caller = MemoryContextSwitchTo(TopMemoryContext);

	/* If no worker slot is free, the next check tries again. */
	(void) RegisterDynamicBackgroundWorker(&worker, &last);
	MemoryContextSwitchTo(caller);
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

/* Does nothing if the passfile is damaged or missing: npm start provisions it again. */
static void
set_password(void)
{
	char password[PASSWORD_SIZE];
	const char *detail;
	char *secret;

	if (!read_password(password, sizeof password))
		return;
	secret = get_role_password(pgraft_replication_user, &detail);
	if (secret != NULL && get_password_type(secret) == PASSWORD_TYPE_SCRAM_SHA_256 &&
		scram_verify_plain_password(pgraft_replication_user, password, secret))
		return;
	ereport(LOG, errmsg("pgraft: the password of role %s was changed; restoring the cluster's password",
						pgraft_replication_user));
	execute(psprintf("ALTER ROLE %s PASSWORD %s", quote_identifier(pgraft_replication_user),
					 quote_literal_cstr(pg_be_scram_build_secret(password))));
}

void
pgraft_way_in_main(Datum arg)
{
	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	BackgroundWorkerInitializeConnection("postgres", NULL, BGWORKER_BYPASS_ALLOWCONN);
	for (size_t i = 0; i < lengthof(session_settings); i++)
		SetConfigOption(session_settings[i][0], session_settings[i][1], PGC_SUSET, PGC_S_SESSION);
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	SPI_connect();
	execute(read_statements());
	CommandCounterIncrement();
	set_password();
	SPI_finish();
	PopActiveSnapshot();
	CommitTransactionCommand();
	proc_exit(0);
}
