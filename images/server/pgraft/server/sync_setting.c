/*
 * sync_setting.c
 *	  See sync_setting.h.
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"
#include "replication/syncrep.h"
#include "replication/walsender.h"
#include "replication/walsender_private.h"
#include "storage/proc.h"
#include "storage/spin.h"

#include "net/files.h"
#include "server/role_settings.h"
#include "server/settings.h"
#include "server/shared.h"
#include "server/sync_setting.h"

static PgraftRoleConf applied;
static int applied_generation; /* 0: nothing applied in this run of the worker */
static bool confirms_nothing;  /* this walsender */

/* Quotes the value for postgresql.conf. */
static void
append_setting(StringInfo text, const char *name, const char *value)
{
	appendStringInfo(text, "%s = '", name);
	for (const char *c = value; *c != '\0'; c++)
	{
		if (*c == '\'' || *c == '\\')
			appendStringInfoChar(text, *c);
		appendStringInfoChar(text, *c);
	}
	appendStringInfoString(text, "'\n");
}

static int
next_generation(void)
{
	int generation;

	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	generation = ++pgraft_shared->sync_generation;
	LWLockRelease(pgraft_shared->lock);
	return generation;
}

/*
 * A stream that does not count yet must reload before it does.  The postmaster signals it too, but nothing tells when.
 * One that claims its name too late to be seen here reloads unasked (stream.c).
 */
static void
signal_member_streams(void)
{
	pg_memory_barrier();
	for (ProcNumber i = 0; i < pgraft_process_slots(); i++)
	{
		pid_t pid;

		if (pg_atomic_read_u64(&pgraft_shared->processes[i].member) == 0)
			continue;
		pg_read_barrier();
		pid = GetPGProcByNumber(i)->pid;
		if (pid != 0)
			kill(pid, SIGHUP);
	}
}

int
pgraft_role_conf_apply(const PgraftRoleConf *conf)
{
	StringInfoData text;
	char path[MAXPGPATH];
	int rc;

	if (applied_generation != 0 && memcmp(&applied, conf, sizeof applied) == 0)
		return applied_generation;
	applied_generation = 0;
	pgraft_want_settings(conf);
	initStringInfo(&text);
	appendStringInfoString(&text, "# Written by pgraft for its role of the moment. Changes are overwritten.\n");
	append_setting(&text, "primary_conninfo", conf->primary_conninfo);
	append_setting(&text, "primary_slot_name", conf->primary_slot_name);
	/* Without a primary, each retry of the startup process only adds a log line. */
	if (conf->primary_conninfo[0] == '\0' || conf->slow_retry)
		append_setting(&text, "wal_retrieve_retry_interval", "5s");
	/* A spread restartpoint would free segments too late to recycle them (decision 0026). */
	if (conf->primary_conninfo[0] != '\0')
		append_setting(&text, "checkpoint_completion_target", "0.1");
	/* Without a primary the postmaster would complain at each connection, and a worker that fails stays away for 10 s. */
	if (pgraft_logical_replication)
		append_setting(&text, "sync_replication_slots", conf->sync_slots ? "on" : "off");
	append_setting(&text, "synchronous_standby_names", conf->synchronous_standby_names);
	applied_generation = next_generation();
	appendStringInfo(&text, "pgraft.sync_generation = %d\n", applied_generation);
	snprintf(path, sizeof path, "%s/role.conf", pgraft_data_dir);
	/* The file need not be durable: it is replaced at every start (images/server/node/postgres/prepare.sh). */
	rc = pgraft_write_unsynced(path, text.data, text.len);
	pfree(text.data);
	if (rc != 0)
	{
		applied_generation = 0;
		errno = rc;
		ereport(ERROR, errcode_for_file_access(), errmsg("could not write \"%s\": %m", path));
	}
	applied = *conf;
	signal_member_streams();
	if (kill(PostmasterPid, SIGHUP) != 0)
		ereport(WARNING, errmsg("could not ask the postmaster to reload: %m"));
	return applied_generation;
}

/*
 * BackendPidGetProc() without ProcArrayLock, which the role worker must not wait for while it holds WAL: a login keeps
 * it until it gets XidGenLock, and the checkpointer keeps that one until its WAL record is inserted.
 */
static PGPROC *
find_process(pid_t pid)
{
	for (ProcNumber i = 0; pid != 0 && i < pgraft_process_slots(); i++)
		if (GetPGProcByNumber(i)->pid == pid)
			return GetPGProcByNumber(i);
	return NULL;
}

/*
 * Ignores streams of non-members.  They confirm nothing (stream.c), and do not reload while decoding a long
 * transaction.
 */
static bool
applies(pid_t pid, uint64 wanted)
{
	PGPROC *proc = find_process(pid);
	PgraftProcess *process;

	if (proc == NULL)
		return false;
	process = &pgraft_shared->processes[GetNumberFromPGProc(proc)];
	return pg_atomic_read_u64(&process->member) == 0 || pg_atomic_read_u64(&process->sync) == wanted;
}

/*
 * Can this walsender release a waiting commit, or be counted by one that does?  Idle replication connections and base
 * backups cannot.  They do not reload either, but apply a pending reload before they stream.  Caller holds the mutex.
 */
static bool
is_counted(const WalSnd *walsender)
{
	return walsender->pid != 0 && (walsender->state == WALSNDSTATE_STREAMING ||
								   walsender->state == WALSNDSTATE_STOPPING || walsender->sync_standby_priority > 0);
}

/* The pid of a counted walsender that has not applied the setting; 0 if there is none. */
static pid_t
straggler(uint64 wanted)
{
	for (int i = 0; i < max_wal_senders; i++)
	{
		WalSnd *walsender = &WalSndCtl->walsnds[i];
		bool counted;
		pid_t pid;

		SpinLockAcquire(&walsender->mutex);
		pid = walsender->pid;
		counted = is_counted(walsender);
		SpinLockRelease(&walsender->mutex);
		if (counted && !applies(pid, wanted))
			return pid;
	}
	return 0;
}

const PGPROC *
pgraft_sync_straggler(void)
{
	return find_process(straggler(pg_atomic_read_u64(&pgraft_shared->wanted[PGRAFT_GUARDED_SYNC])));
}

/*
 * The checkpointer only tracks whether the setting is empty, and updates its flags shortly after a reload.  It does not
 * reload while busy with a checkpoint, so a change between two non-empty settings does not wait for it.
 */
static bool
checkpointer_applies(uint64 wanted)
{
	uint64 empty = pgraft_value_hash("");
	uint64 read = pg_atomic_read_u64(&pgraft_shared->checkpointer_sync);
	bits8 expected = SYNC_STANDBY_INIT | (wanted == empty ? 0 : SYNC_STANDBY_DEFINED);
	bits8 status;

	if (wanted == empty ? read != empty : read == empty)
		return false;
	LWLockAcquire(SyncRepLock, LW_SHARED);
	status = WalSndCtl->sync_standbys_status;
	LWLockRelease(SyncRepLock);
	return (status & (SYNC_STANDBY_INIT | SYNC_STANDBY_DEFINED)) == expected;
}

static bool
all_apply(uint64 wanted)
{
	return checkpointer_applies(wanted) && straggler(wanted) == 0;
}

/* The worker's own reload proves that the files have no error for which every process would ignore them. */
bool
pgraft_sync_in_force(int generation)
{
	return generation != 0 && pgraft_sync_generation == generation &&
		   all_apply(pg_atomic_read_u64(&pgraft_shared->wanted[PGRAFT_GUARDED_SYNC]));
}

bool
pgraft_sync_is_empty(void)
{
	uint64 empty = pgraft_value_hash("");

	return pg_atomic_read_u64(&pgraft_shared->wanted[PGRAFT_GUARDED_SYNC]) == empty && all_apply(empty);
}

uint32
pgraft_sync_releases(void)
{
	return pg_atomic_read_u32(&pgraft_shared->commit_releases);
}

/* Checks both, because the flag lags behind the setting that the checkpointer has read. */
bool
pgraft_sync_releases_now(void)
{
	bool defined;

	pg_memory_barrier();
	if (pg_atomic_read_u64(&pgraft_shared->checkpointer_sync) == pgraft_value_hash(""))
		return true;
	LWLockAcquire(SyncRepLock, LW_SHARED);
	defined = (WalSndCtl->sync_standbys_status & SYNC_STANDBY_DEFINED) != 0;
	LWLockRelease(SyncRepLock);
	return !defined;
}

static bool
startup_has_read(int generation)
{
	return generation != 0 && pg_atomic_read_u32(&pgraft_shared->startup_generation) == (uint32) generation;
}

static bool
startup_applies_wanted(void)
{
	return pg_atomic_read_u64(&pgraft_shared->startup_conninfo) ==
		   pg_atomic_read_u64(&pgraft_shared->wanted[PGRAFT_GUARDED_CONNINFO]);
}

bool
pgraft_startup_has(int generation)
{
	return startup_has_read(generation) && startup_applies_wanted();
}

bool
pgraft_conninfo_is_overridden(int generation)
{
	return startup_has_read(generation) && !startup_applies_wanted();
}

/* Increment last, so that a process that sees the new count also sees the new setting. */
static void
publish_checkpointers(const char *value)
{
	pg_atomic_write_u64(&pgraft_shared->checkpointer_sync, pgraft_value_hash(value));
	if (value[0] == '\0')
		pg_atomic_fetch_add_u32(&pgraft_shared->commit_releases, 1);
}

static bool
is_published_by(BackendType type)
{
	return pgraft_shared != NULL && IsUnderPostmaster && MyBackendType == type && MyProcNumber != INVALID_PROC_NUMBER;
}

void
pgraft_sync_applied(const char *value)
{
	if (is_published_by(B_CHECKPOINTER))
		publish_checkpointers(value);
	else if (is_published_by(B_WAL_SENDER))
	{
		/* Without a parsed list, PostgreSQL matches this walsender's name to no standby. */
		if (confirms_nothing)
			SyncRepConfig = NULL;
		pg_atomic_write_u64(&pgraft_shared->processes[MyProcNumber].sync, pgraft_value_hash(value));
	}
}

void
pgraft_sync_confirm_nothing(void)
{
	confirms_nothing = true;
	SyncRepConfig = NULL;
}

void
pgraft_publish_inherited_sync(void)
{
	pgraft_sync_applied(SyncRepStandbyNames);
}

void
pgraft_conninfo_applied(const char *value)
{
	if (is_published_by(B_STARTUP))
		pg_atomic_write_u64(&pgraft_shared->startup_conninfo, pgraft_value_hash(value));
}

/* The generation is the file's last line, so the other settings are applied by now. */
void
pgraft_sync_generation_assign(int newval, void *extra)
{
	if (!is_published_by(B_STARTUP))
		return;
	pg_atomic_write_u32(&pgraft_shared->startup_proc, (uint32) MyProcNumber + 1);
	pg_atomic_write_u32(&pgraft_shared->startup_generation, (uint32) newval);
}
