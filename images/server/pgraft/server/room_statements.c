/*
 * room_statements.c
 *	  See room_statements.h.
 *
 * Only a process itself knows what it has written, and PostgreSQL has no hook inside a running statement.  So a timer
 * interrupts each statement now and then, and its handler requests a cancel if the statement does not fit.
 *
 * The cancel is given its own error only when it leaves the outermost statement.  A loop of PL/pgSQL could otherwise
 * catch it with WHEN OTHERS, and go on to fill the disk.
 *
 * A function or a procedure is judged by the statements inside it.  The triggers of any other statement share its kind.
 */
#include "postgres.h"

#include <signal.h>

#include "access/parallel.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "executor/instrument.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "tcop/tcopprot.h"
#include "utils/backend_status.h"
#include "utils/fmgrprotos.h"

#include "server/room_floor.h"
#include "server/room_large_objects.h"
#include "server/room_statements.h"
#include "server/room_timer.h"
#include "server/room_use.h"
#include "server/room_watch.h"
#include "server/room_workers.h"

/* A DELETE of fewer rows is not ended in the reserve, although its scan may log a hint for every page of the table. */
#define SMALL_DELETE_ROWS 10000

/* In the last room, a read is ended once it has written this much WAL. */
#define SMALL_READ_BYTES (1024 * 1024)

static PgraftStatement *volatile current;  /* the innermost statement */
static volatile sig_atomic_t committing;   /* a commit has begun, and must not be ended (R47) */
static volatile sig_atomic_t counting;	   /* room_use.c is being called, so the handler must not call it */
static volatile sig_atomic_t is_overdrawn; /* the transaction did not fit at the last check */
static volatile sig_atomic_t is_cancelled; /* the handler has set QueryCancelPending, because of short_disk */
static volatile sig_atomic_t is_own_work;
static PgraftRoomCount short_disk;
static volatile uint64 wal_at_begin; /* of the outermost statement, or at the end of its last drop */
static bool has_dropped_table;		 /* the outermost statement, or one inside it */

/* The protocol's function call, which libpq uses for large objects.  No hook tells of its end, so the next statement does. */
static PgraftStatement call;
static TimestampTz call_began;

static bool
is_in_state(BackendState state)
{
	return MyProcPort != NULL && MyBEEntry != NULL && ((volatile PgBackendStatus *) MyBEEntry)->st_state == state;
}

static bool
is_running(void)
{
	return current != NULL && (current != &call || is_in_state(STATE_FASTPATH));
}

static uint64
rows_of(const PgraftStatement *statement)
{
	return statement->nested_rows + (statement->rows != NULL ? *statement->rows : 0);
}

static bool
is_large_delete(const PgraftStatement *statement)
{
	uint64 rows = 0;

	for (; statement != NULL && statement->has_row_limit; statement = statement->parent)
		rows += rows_of(statement);
	return rows >= SMALL_DELETE_ROWS;
}

static bool
gives_room_back(const PgraftStatement *statement)
{
	return statement != NULL &&
		   (statement->kind == PGRAFT_GOES_ON || statement->drops_table || statement->drops_large_object ||
			(statement->kind == PGRAFT_CLEANS && !is_large_delete(statement)));
}

/* A DELETE with a wrong join fills the disk with temporary files before it has found a row. */
static bool
is_spared(void)
{
	return gives_room_back(current) && !pgraft_use_spills();
}

static bool
uses_last_room(PgraftRoomCount *disk)
{
	const bool is_small = pgWalUsage.wal_bytes - wal_at_begin < SMALL_READ_BYTES;

	if (current->kind == PGRAFT_GOES_ON || current->drops_table ||
		(is_small && (current->kind == PGRAFT_READS || is_own_work)))
		return false;
	*disk = pgraft_count_room(PGRAFT_LAST_ROOM, XactLastRecEnd);
	return disk->left < 0;
}

/* It also checks between statements, because a transaction may consist of many that are too short to be interrupted. */
static void
check_statement(void)
{
	PgraftRoomCount disk;
	bool must_end = false;

	if (!is_spared())
	{
		must_end = pgraft_use_overdraws(&disk);
		is_overdrawn = must_end;
	}
	if (!is_running() || QueryCancelPending || !(must_end || uses_last_room(&disk)))
		return;
	short_disk = disk;
	is_cancelled = true;
	QueryCancelPending = InterruptPending = true;
	SetLatch(MyLatch);
}

/* The timer's handler. */
static void
check(void)
{
	const bool is_worker = pgraft_is_stoppable_worker();

	if (proc_exit_inprogress)
		return;
	if (!committing && !counting)
		(is_worker ? pgraft_worker_check_room : check_statement)();
	if (is_worker || is_running())
		pgraft_room_timer_set(check);
}

static void
withdraw_cancel(void)
{
	if (is_cancelled)
		QueryCancelPending = false;
	is_cancelled = false;
}

static void
switch_to(PgraftStatement *statement)
{
	counting = true;
	if (is_spared())
		pgraft_use_resume();
	pg_compiler_barrier();
	current = statement;
	if (gives_room_back(statement))
		pgraft_use_pause();
	counting = false;
}

/* The transaction may go on from a savepoint. */
static void
forget_writes(void)
{
	counting = true;
	pgraft_use_reset();
	is_overdrawn = false;
	counting = false;
}

static void
refuse_if_overdrawn(void)
{
	PgraftRoomCount disk;

	if (!is_overdrawn)
		return;
	counting = true;
	is_overdrawn = pgraft_use_overdraws(&disk);
	counting = false;
	if (!is_overdrawn)
		return;
	forget_writes();
	pgraft_refuse_for(&disk);
}

static int
trigger_depth(void)
{
	return DatumGetInt32(pg_trigger_depth(NULL));
}

/* The kind that a statement gets from its surroundings.  PGRAFT_READS leaves it its own kind. */
static PgraftStatementKind
inherited_kind(void)
{
	if (current != NULL && current->kind != PGRAFT_READS)
		return current->kind;

	/* A trigger that no writing statement has fired is a deferred one.  A session has no state during its login. */
	if (trigger_depth() > (current != NULL ? current->trigger_depth : 0) || is_in_state(STATE_UNDEFINED))
		return PGRAFT_GOES_ON;
	return PGRAFT_READS;
}

/*
 * A function may keep a record of the tables that it has dropped, and an error there would bring them back.  pg_cron
 * records each run, and an error there would stop all its jobs, also those that make room.
 */
static PgraftRoomLine
line_for_rows(void)
{
	const bool is_cron =
		MyBgworkerEntry != NULL && strcmp(MyBgworkerEntry->bgw_function_name, "PgCronLauncherMain") == 0;

	return is_cron || (current != NULL && has_dropped_table) ? PGRAFT_LAST_ROOM : PGRAFT_FLOOR;
}

/* The leader of a parallel worker has been admitted for it. */
static bool
may_be_refused(void)
{
	is_own_work = pgraft_is_own_work();
	return !is_own_work && !IsParallelWorker();
}

static void
admit(PgraftStatement *statement)
{
	const PlannedStmt *planned = statement->planned;
	PgraftRoomCount disk;
	bool is_refused = false;

	if (planned == NULL || statement->kind == PGRAFT_GOES_ON)
		return;
	if (statement->kind == PGRAFT_WRITES)
		is_refused = pgraft_is_below(planned->utilityStmt == NULL ? line_for_rows() : PGRAFT_FLOOR, &disk);
	else if (statement->kind == PGRAFT_CLEANS)
		is_refused = pgraft_is_below(PGRAFT_LAST_ROOM, &disk);
	else
		is_refused = pgraft_reads_must_stop(&disk) && pgraft_reads_tables(planned);
	if (may_be_refused() && is_refused)
		pgraft_refuse_for(&disk);
	if (current == NULL && statement->kind != PGRAFT_CLEANS)
		refuse_if_overdrawn();
}

static void
enter(PgraftStatement *statement)
{
	statement->parent = current;
	statement->trigger_depth = trigger_depth();
	if (current == NULL)
	{
		wal_at_begin = pgWalUsage.wal_bytes;
		has_dropped_table = false;
		withdraw_cancel();
	}
	switch_to(statement);
	pgraft_room_timer_set(check);
}

static void
end_earlier_call(void)
{
	if (current == &call && call_began != GetCurrentStatementStartTimestamp())
		switch_to(NULL);
}

bool
pgraft_statement_runs(void)
{
	return is_running();
}

bool
pgraft_statement_begin(PgraftStatement *statement)
{
	PgraftStatementKind inherited;
	PgraftRoomCount disk;

	if (committing || pgraft_is_stoppable_worker())
		return false;
	end_earlier_call();
	if (current != NULL && (current->kind == PGRAFT_WRITES || current->kind == PGRAFT_GOES_ON))
		return false;
	inherited = inherited_kind();
	if (inherited != PGRAFT_READS)
		statement->kind = inherited;
	else
		admit(statement);

	/* A large DELETE is ended so that the writes of others go on.  Below the floor, those fail anyway. */
	if (inherited == PGRAFT_CLEANS)
		statement->has_row_limit = current->has_row_limit;
	else
		statement->has_row_limit = statement->kind == PGRAFT_CLEANS && !pgraft_is_below(PGRAFT_FLOOR, &disk);
	if (inherited == PGRAFT_CLEANS && statement->planned == NULL)
		statement->rows = NULL;
	enter(statement);
	return true;
}

void
pgraft_statement_end(PgraftStatement *statement)
{
	if (statement->kind == PGRAFT_GOES_ON || statement->drops_table)
		wal_at_begin = pgWalUsage.wal_bytes;
	switch_to(statement->parent);
	if (current == NULL)
		withdraw_cancel();
	else if (current->has_row_limit)
		current->nested_rows += rows_of(statement);
}

void
pgraft_statement_fail(PgraftStatement *statement, MemoryContext context)
{
	const bool is_ours = is_cancelled && statement->parent == NULL && geterrcode() == ERRCODE_QUERY_CANCELED;

	pgraft_statement_end(statement);
	if (!is_ours)
		PG_RE_THROW();
	MemoryContextSwitchTo(context);
	FlushErrorState();
	forget_writes();
	pgraft_refuse_for(&short_disk);
}

/* Nothing catches the error of a function call, so this callback for its context changes it instead. */
static void
explain_cancelled_call(void *arg)
{
	if (!is_cancelled || current != &call || !is_running() || geterrcode() != ERRCODE_QUERY_CANCELED)
		return;
	is_cancelled = false;
	forget_writes();
	pgraft_errroom(&short_disk);
}

static void
begin_call(PgraftStatementKind kind)
{
	static ErrorContextCallback explanation = {.callback = explain_cancelled_call};

	if (kind == PGRAFT_WRITES)
		refuse_if_overdrawn();
	if (error_context_stack == NULL)
		error_context_stack = &explanation;
	call = (PgraftStatement){.kind = kind};
	call_began = GetCurrentStatementStartTimestamp();
	enter(&call);
}

void
pgraft_statement_calls(Oid function)
{
	const bool writes = pgraft_function_writes(function);
	PgraftRoomCount disk;

	if (committing || pgraft_is_stoppable_worker())
		return;
	end_earlier_call();
	if ((writes ? pgraft_is_below(line_for_rows(), &disk)
				: pgraft_function_logs(function) && pgraft_reads_must_stop(&disk)) &&
		inherited_kind() == PGRAFT_READS && may_be_refused())
		pgraft_refuse_for(&disk);

	/* With track_activities off, the state does not tell of a call.  Only its first hook runs without a query. */
	if (current == NULL &&
		(is_in_state(STATE_FASTPATH) || (is_in_state(STATE_DISABLED) && debug_query_string == NULL)) &&
		inherited_kind() == PGRAFT_READS)
		begin_call(writes ? PGRAFT_WRITES : PGRAFT_READS);
	if (!writes || RecoveryInProgress())
		return;
	pgraft_use_note_write();
	pgraft_make_interruptible(function);
}

/* drop_chunks() and lo_unlink() run inside a SELECT. */
void
pgraft_statement_drops(bool is_table)
{
	if (current == NULL)
		return;
	has_dropped_table |= is_table;
	if (current->kind != PGRAFT_READS)
		return;
	counting = true;
	if (!gives_room_back(current))
		pgraft_use_pause();
	current->drops_table |= is_table;
	current->drops_large_object |= !is_table;
	counting = false;
}

/* A function that replaces tables gives no room back. */
void
pgraft_statement_creates(void)
{
	if (current != NULL)
		current->drops_table = current->drops_large_object = false;
}

static void
follow_transaction(XactEvent event, void *arg)
{
	committing = true;
	withdraw_cancel();
	if (event == XACT_EVENT_PRE_COMMIT || event == XACT_EVENT_PRE_PREPARE || event == XACT_EVENT_PARALLEL_PRE_COMMIT)
		return;
	if (current == &call)
		current = NULL;
	if (current != NULL)
		pgraft_use_reset_after_commit();
	else
		pgraft_use_reset();
	is_overdrawn = false;
	has_dropped_table = false;

	/* A subscription with small transactions spends most of its time in commits, where the timer does not check. */
	if (pgraft_is_stoppable_worker() && !proc_exit_inprogress)
	{
		if (pgraft_published_room() < 0)
			pgraft_worker_check_room();
		pgraft_room_timer_set(check);
	}
	committing = false;
}

void
pgraft_statements_install(void)
{
	RegisterXactCallback(follow_transaction, NULL);
}
