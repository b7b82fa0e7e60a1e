/*
 * own_wal.c
 *	  See own_wal.h.
 *
 * Recovery overwrites the state in pg_control, so an empty file remembers it through restarts.  It stays until the minimum
 * recovery point covers the WAL.  Each start finds the end again, so no stored position can outlive its WAL.
 */
#include "postgres.h"

#include <unistd.h>

#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "miscadmin.h"

#include "net/files.h"
#include "server/own_wal.h"
#include "server/shared.h"
#include "server/wal_end.h"

#define MARKER_FILE "./pgraft.was_primary"

/* Replay never gets there. */
#define UNKNOWN_END PG_UINT64_MAX

/* The postmaster has verified the checksum.  A clean shutdown leaves nothing to replay. */
static bool
was_interrupted_as_primary(void)
{
	bool intact;
	ControlFileData *control = get_controlfile(DataDir, &intact);
	const DBState state = control->state;

	pfree(control);
	return state == DB_IN_PRODUCTION || state == DB_SHUTDOWNING || state == DB_IN_CRASH_RECOVERY;
}

void
pgraft_own_wal_init(void)
{
	const bool marked = pgraft_file_exists(MARKER_FILE);

	/* Copied data has the files of its source, and PostgreSQL knows where it becomes consistent. */
	const bool waits = !pgraft_file_exists(BACKUP_LABEL_FILE) && (marked || was_interrupted_as_primary());

	pg_atomic_init_u64(&pgraft_shared->own_wal_end, waits ? UNKNOWN_END : InvalidXLogRecPtr);
	if (waits == marked)
		return;
	errno = waits ? pgraft_write_durably(MARKER_FILE, "", 0) : pgraft_remove_durably(MARKER_FILE);
	if (errno != 0)
		ereport(FATAL, errcode_for_file_access(),
				errmsg("could not %s file \"%s\": %m", waits ? "create" : "remove", MARKER_FILE));
}

static XLogRecPtr
awaited_end(void)
{
	return pg_atomic_read_u64(&pgraft_shared->own_wal_end);
}

bool
pgraft_own_wal_is_unreplayed(void)
{
	return RecoveryInProgress() && GetXLogReplayRecPtr(NULL) < awaited_end();
}

/* No WAL receiver runs yet: the first freeze comes here too. */
static void
find_end(void)
{
	PgraftWalEnd wal;

	if (awaited_end() != UNKNOWN_END || !RecoveryInProgress() || !pgraft_replay_has_begun())
		return;
	wal = pgraft_wal_written_end();
	pgraft_shared->own_wal_has_gap = !XLogRecPtrIsInvalid(wal.damage);
	pg_atomic_exchange_u64(&pgraft_shared->own_wal_end, wal.end);
	ereport(LOG, errmsg("pgraft: this data last ran as a primary: applications are admitted once replay reaches %X/%X",
						LSN_FORMAT_ARGS(wal.end)));
}

bool
pgraft_own_wal_has_gap(void)
{
	find_end();
	return pgraft_shared->own_wal_has_gap && pgraft_own_wal_is_unreplayed();
}

/*
 * Replay dirties no page that is newer than the record, so nothing else need raise the minimum recovery point.  In
 * recovery XLogFlush() does only that, except in crash recovery, which has ended once the standby is open.
 */
static void
remove_marker(void)
{
	if (RecoveryInProgress())
	{
		if (!HotStandbyActive())
			return;
		XLogFlush(awaited_end());
	}

	/* A file that stays costs only another wait at the next start. */
	if (unlink(MARKER_FILE) != 0 && errno != ENOENT)
		ereport(LOG, errcode_for_file_access(), errmsg("could not remove file \"%s\": %m", MARKER_FILE));
	pg_atomic_exchange_u64(&pgraft_shared->own_wal_end, InvalidXLogRecPtr);
}

bool
pgraft_own_wal_tick(void)
{
	find_end();
	if (!XLogRecPtrIsInvalid(awaited_end()) && !pgraft_own_wal_is_unreplayed())
		remove_marker();
	return awaited_end() == UNKNOWN_END;
}
