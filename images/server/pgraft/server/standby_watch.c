/*
 * standby_watch.c
 *	  Watches a following standby's progress (core/standstill.h), and keeps repairs from becoming a loop of clones.
 *
 * The entry point counts finished clones in <pgraft.data_dir>/clones.  They count as in a row until we remove the file.
 */
#include "postgres.h"

#include <unistd.h>

#include "access/xlogrecovery.h"
#include "replication/walreceiver.h"
#include "utils/guc.h"

#include "net/clock.h"
#include "net/files.h"
#include "server/role_steps.h"
#include "server/settings.h"
#include "server/wal_receiver.h"

/* The same limit is in images/server/node/data/repair.sh. */
#define MOST_CLONES_IN_A_ROW 3

/* How long new data must have worked to end the row. */
#define PROVEN_MS (10 * 60 * 1000)

static const char *
clones_path(void)
{
	return psprintf("%s/clones", pgraft_data_dir);
}

static int
clones_in_a_row(void)
{
	char text[32];

	return pgraft_read_file(clones_path(), text, sizeof text) == 0 ? atoi(text) : 0;
}

void
pgraft_note_data_works(void)
{
	static int64_t since_ms;
	static bool proven;
	const int64_t now = pgraft_now_ms();

	if (since_ms == 0)
		since_ms = now;
	if (!proven && now - since_ms >= PROVEN_MS)
		proven = unlink(clones_path()) == 0 || errno == ENOENT;
}

/* With log_min_messages = panic no failure of a stream is noted, and all would pass for rejected WAL. */
static bool
clone_would_help(PgraftStandstill standstill)
{
	return pgraft_standstill_needs_clone(standstill) && log_min_messages != PANIC;
}

static const char *
cause_text(PgraftStandstill standstill, const PgraftStreamFailures *failures)
{
	if (standstill == PGRAFT_STANDSTILL_UNEXPLAINED)
		return "replay is busy with one record or hangs, or the primary sends nothing";
	return standstill == PGRAFT_STANDSTILL_WAL_REJECTED ? "replay finds no valid WAL there, see the log"
														: failures->last;
}

bool
pgraft_watch_standby(PgraftTick *tick, uint64_t term, XLogRecPtr primary_end)
{
	const PgraftStreamFailures failures = pgraft_wal_receiver_failures();
	const PgraftStandbyFacts facts = {
		.primary = primary_end,
		.received = GetWalRcvFlushRecPtr(NULL, NULL),
		.replayed = GetXLogReplayRecPtr(NULL),
		.requested = pgraft_wal_receiver_requested(),
		.failures = failures.count,
		.wal_missing = failures.wal_missing,
		.low_on_disk = tick->role.low_on_disk,
	};
	const PgraftStandstill standstill = pgraft_standstill_update(&tick->watch, &facts, pgraft_now_ms());
	const char *remedy = "";
	bool clone = clone_would_help(standstill);

	tick->standstill[0] = '\0';
	if (standstill == PGRAFT_STANDSTILL_NONE)
		return false;
	if (clone)
		tick->stuck_lsn = facts.received;
	if (clone && clones_in_a_row() >= MOST_CLONES_IN_A_ROW)
	{
		clone = false;
		remedy = "; clones have not helped: fix the cause, then run npm run reinit for this server";
	}
	else if (clone)
	{
		tick->stuck_term = term;
		remedy = ": it has to be cloned again";
	}
	snprintf(tick->standstill, sizeof tick->standstill, "replication has stood at %X/%X for a minute (%.*s)%s",
			 LSN_FORMAT_ARGS(facts.replayed), remedy[0] == '\0' ? 190 : 125, cause_text(standstill, &failures), remedy);
	return clone;
}
