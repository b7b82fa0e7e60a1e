/*
 * counter_sweep.c
 *	  See counter_sweep.h.
 *
 * The sweep runs in the pauses of the worker "pgraft way in".  A worker of its own would take a slot from the user's
 * workers just when they all start, or find none.
 *
 * It works in turns of a few milliseconds, and rests between them without a lock or a snapshot.  It never waits for a
 * table's lock, and leaves a database as soon as a statement wants that database for itself.  A later round goes over
 * the range of places that were missed.  That may repeat the tables between them, which does no harm.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_am.h"
#include "catalog/pg_class.h"
#include "catalog/pg_database.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/autovacuum.h"
#include "postmaster/bgworker.h"
#include "storage/lmgr.h"
#include "storage/proc.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "net/clock.h"
#include "server/counter_sweep.h"
#include "server/latch_wait.h"
#include "server/room_watch.h"
#include "server/shared.h"
#include "server/table_sample.h"

#define ACTIVITY "estimating autovacuum's counters"

#define TURN_MS		   10
#define REST_MS		   10
#define AFTER_ERROR_MS 10000

/* The wait before a round doubles each time, so the last round begins after about six hours. */
#define FIRST_RETRY_MS 5000
#define MAX_ROUNDS	   13

typedef enum Progress
{
	PROGRESS_PARTIAL,
	PROGRESS_DONE,
	PROGRESS_TABLE_BUSY,
	PROGRESS_DATABASE_WANTED
} Progress;

static int64 turn_end_ms;

static PgraftPlace
place_of(Oid database, Oid table)
{
	return (uint64) database << 32 | table;
}

static PgraftPlace
last_of_round(const PgraftSweep *sweep)
{
	return sweep->round == 0 ? PG_UINT64_MAX : sweep->last;
}

static PgraftPlace
last_of_database(const PgraftSweep *sweep, Oid database)
{
	return Min(place_of(database, OID_MAX), last_of_round(sweep));
}

static void
pass(PgraftSweep *sweep, PgraftPlace place)
{
	sweep->position = place;
	sweep->attempt = 0;
}

/* Leaves everything from behind the position up to that place to the next round. */
static void
miss(PgraftSweep *sweep, PgraftPlace place)
{
	if (sweep->missed_last == 0)
		sweep->missed_after = sweep->position;
	sweep->missed_last = place;
	pass(sweep, place);
}

static void
end_round(PgraftSweep *sweep)
{
	if (sweep->missed_last == 0)
	{
		sweep->ended = true;
		ereport(LOG, errmsg("pgraft: autovacuum's counters are estimated for all tables"));
		return;
	}
	if (sweep->round + 1 == MAX_ROUNDS)
	{
		sweep->ended = true;
		ereport(
			WARNING, errmsg("pgraft: autovacuum's counters of some tables could not be estimated"),
			errdetail("These tables stayed locked or could not be read.  The last one is in the database with OID %u.",
					  (Oid) (sweep->missed_last >> 32)),
			errhint("Run VACUUM (ANALYZE), or autovacuum will pass over them until more of their rows change."));
		return;
	}
	if (sweep->round == 0)
		ereport(LOG,
				errmsg("pgraft: autovacuum's counters are estimated, except for tables that are tried again later"));
	*sweep = (PgraftSweep){
		.round = sweep->round + 1,
		.not_before_ms = pgraft_now_ms() + ((int64) FIRST_RETRY_MS << sweep->round),
		.position = sweep->missed_after,
		.last = sweep->missed_last,
	};
}

/* A statement that drops, copies, renames or moves a database locks it, and then waits 5 s for its sessions to end. */
static bool
is_wanted(Oid database)
{
	if (!ConditionalLockSharedObject(DatabaseRelationId, database, 0, RowExclusiveLock))
		return true;
	UnlockSharedObject(DatabaseRelationId, database, 0, RowExclusiveLock);
	return false;
}

/* Returns the first database that has places left in this round; invalid if there is none. */
static Oid
find_next_database(const PgraftSweep *sweep, Oid *owner)
{
	Relation catalog = table_open(DatabaseRelationId, AccessShareLock);
	SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	Oid next = InvalidOid;
	HeapTuple row;

	while ((row = systable_getnext(scan)) != NULL)
	{
		const Form_pg_database database = (Form_pg_database) GETSTRUCT(row);

		/* template0 never changes, and autovacuum would begin to visit it after a connection. */
		if (database->oid == Template0DbOid || database_is_invalid_form(database))
			continue;
		if (last_of_database(sweep, database->oid) <= Max(sweep->position, place_of(database->oid, InvalidOid)))
			continue;
		if (!OidIsValid(next) || database->oid < next)
		{
			next = database->oid;
			*owner = database->datdba;
		}
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return next;
}

static void
choose_database(PgraftSweep *sweep)
{
	Oid database;

	StartTransactionCommand();
	while (OidIsValid(database = find_next_database(sweep, &sweep->owner)))
	{
		sweep->position = Max(sweep->position, place_of(database, InvalidOid));
		if (!is_wanted(database))
			break;
		miss(sweep, last_of_database(sweep, database));
	}
	CommitTransactionCommand();
	sweep->database = database;
	sweep->not_before_ms = 0;
	if (!OidIsValid(database))
		end_round(sweep);
}

/* The tables of this database that autovacuum cares for, and that are left in this round, in their order. */
static List *
list_tables(const PgraftSweep *sweep)
{
	List *tables = NIL;
	Relation catalog;
	SysScanDesc scan;
	HeapTuple row;

	StartTransactionCommand();
	catalog = table_open(RelationRelationId, AccessShareLock);
	scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
	while ((row = systable_getnext(scan)) != NULL)
	{
		const Form_pg_class table = (Form_pg_class) GETSTRUCT(row);
		const PgraftPlace place = place_of(MyDatabaseId, table->oid);

		if (RELKIND_HAS_TABLE_AM(table->relkind) && table->relam == HEAP_TABLE_AM_OID &&
			table->relpersistence != RELPERSISTENCE_TEMP && place > sweep->position && place <= last_of_round(sweep))
		{
			const MemoryContext before = MemoryContextSwitchTo(TopMemoryContext);

			tables = lappend_oid(tables, table->oid);
			MemoryContextSwitchTo(before);
		}
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	CommitTransactionCommand();
	list_sort(tables, list_oid_cmp);
	return tables;
}

static Progress
sample_table(Relation table, PgraftSample **sample)
{
	PgraftVacuumCounters estimate;

	if (pgraft_counters_are_complete(table))
		return PROGRESS_DONE;
	if (*sample == NULL)
	{
		const MemoryContext before = MemoryContextSwitchTo(TopMemoryContext);

		*sample = pgraft_sample_begin(table);
		MemoryContextSwitchTo(before);
	}
	if (!pgraft_sample_fits(*sample, table))
		return PROGRESS_TABLE_BUSY;
	if (!pgraft_sample_advance(*sample, table, turn_end_ms))
		return PROGRESS_PARTIAL;
	estimate = pgraft_sample_counters(*sample);
	if (estimate.live + estimate.dead > 0)
		pgraft_counters_raise(table, &estimate);
	return PROGRESS_DONE;
}

/* The caller's transaction holds the table's lock until it ends. */
static Progress
work_on_table(Oid oid, PgraftSample **sample)
{
	Relation table;
	Progress progress;

	if (is_wanted(MyDatabaseId))
		return PROGRESS_DATABASE_WANTED;
	if (!ConditionalLockRelationOid(oid, AccessShareLock))
		return PROGRESS_TABLE_BUSY;
	table = try_table_open(oid, NoLock);
	if (table == NULL)
		return PROGRESS_DONE;
	progress = table->rd_rel->relam == HEAP_TABLE_AM_OID ? sample_table(table, sample) : PROGRESS_DONE;
	table_close(table, NoLock);
	return progress;
}

static Progress
estimate_table(Oid oid)
{
	PgraftSample *sample = NULL;
	Progress progress;

	do
	{
		if (pgraft_now_ms() >= turn_end_ms)
		{
			pgraft_latch_wait("PgraftCounterSweep", REST_MS);
			turn_end_ms = pgraft_now_ms() + TURN_MS;
		}
		StartTransactionCommand();
		progress = work_on_table(oid, &sample);
		CommitTransactionCommand();
	} while (progress == PROGRESS_PARTIAL);
	if (sample != NULL)
		pfree(sample);
	return progress;
}

static void
sweep_database(PgraftSweep *sweep, int64 until_ms)
{
	const PgraftPlace last = last_of_database(sweep, MyDatabaseId);
	const List *tables = list_tables(sweep);

	foreach_oid(table, tables)
	{
		Progress progress;

		sweep->attempt = place_of(MyDatabaseId, table);
		progress = estimate_table(table);
		if (progress == PROGRESS_DATABASE_WANTED)
		{
			miss(sweep, last);
			return;
		}
		if (progress == PROGRESS_DONE)
			pass(sweep, sweep->attempt);
		else
			miss(sweep, sweep->attempt);
		if (pgraft_now_ms() >= until_ms)
			return;
	}
	pass(sweep, last);
}

/* Without a database, the process can still read pg_database. */
static void
connect_to(Oid database, Oid owner)
{
	/* These outrank the database's own settings.  Only the catalogs' locks are waited for. */
	SetConfigOption("lock_timeout", "1s", PGC_SUSET, PGC_S_OVERRIDE);
	SetConfigOption("transaction_timeout", "0", PGC_SUSET, PGC_S_OVERRIDE);
	SetConfigOption("stats_fetch_consistency", "none", PGC_SUSET, PGC_S_OVERRIDE);

	/* DROP DATABASE ... WITH (FORCE) fails unless its user may end each session, and judges that by this field. */
	MyProc->roleId = owner;
	BackgroundWorkerInitializeConnectionByOid(database, InvalidOid, BGWORKER_BYPASS_ALLOWCONN);
	pgstat_report_activity(STATE_RUNNING, ACTIVITY);
}

static void
explain_error(void *arg)
{
	errcontext("pgraft was " ACTIVITY ", and tries again later");
}

bool
pgraft_sweep_is_due(void)
{
	const PgraftSweep *sweep = &pgraft_shared->sweep;

	/* Below the floor, the vacuums that the sweep causes would use up the room that is kept for making room. */
	return !sweep->ended && pgraft_now_ms() >= sweep->not_before_ms && AutoVacuumingActive() &&
		   pgraft_published_room() >= 0;
}

void
pgraft_sweep_continue(int64 until_ms)
{
	PgraftSweep *sweep = &pgraft_shared->sweep;
	const Oid database = sweep->database;
	ErrorContextCallback context = {.previous = error_context_stack, .callback = explain_error};

	/* The previous process has ended in the middle of this attempt. */
	if (sweep->attempt != 0)
		miss(sweep, sweep->attempt);

	/* The next process finds these values if this one fails. */
	sweep->not_before_ms = pgraft_now_ms() + AFTER_ERROR_MS;
	sweep->database = InvalidOid;
	sweep->attempt = OidIsValid(database) ? last_of_database(sweep, database) : 0;

	error_context_stack = &context;
	connect_to(database, sweep->owner);
	if (OidIsValid(database))
		sweep_database(sweep, until_ms);
	error_context_stack = context.previous;
	choose_database(sweep);
}
