/*
 * rewind_listing.c
 *	  See rewind_listing.h.
 *
 * The setting has three positions, each as the last 16 digits of a segment's name, with a comma between them.  Segments
 * before the first are skipped, and so are those from the second up to the third, which is listed again.  The setting is
 * outside the prefix pgraft, because a primary of an earlier release would refuse a connection with an unknown name there.
 */
#include "postgres.h"

#include "access/xlog_internal.h"
#include "catalog/pg_type_d.h"
#include "executor/executor.h"
#include "utils/builtins.h"
#include "utils/guc.h"

#include "server/rewind_listing.h"
#include "server/versions.h"

#define TIMELINE_DIGITS 8
#define POSITION_DIGITS (XLOG_FNAME_LEN - TIMELINE_DIGITS)
#define SETTING_LENGTH	(3 * POSITION_DIGITS + 2)

typedef struct Filter
{
	DestReceiver receiver;
	DestReceiver *client;
	int path_column; /* 0: the result has no text */
} Filter;

static ExecutorRun_hook_type run_before;
static char *skip;

static bool
is_before(const char *segment, int position)
{
	return strncmp(segment + TIMELINE_DIGITS, skip + position * (POSITION_DIGITS + 1), POSITION_DIGITS) < 0;
}

/* A segment's status file goes with it. */
static bool
is_skipped(const char *path)
{
	const char *name = last_dir_separator(path);
	const char *ending;

	if (name++ == NULL || strstr(path, XLOGDIR "/") == NULL || strspn(name, "0123456789ABCDEF") != XLOG_FNAME_LEN)
		return false;
	ending = name + XLOG_FNAME_LEN;
	if (*ending != '\0' && strcmp(ending, ".ready") != 0 && strcmp(ending, ".done") != 0)
		return false;
	return is_before(name, 0) || (!is_before(name, 1) && is_before(name, 2));
}

static void
begin_rows(DestReceiver *self, int operation, TupleDesc columns)
{
	Filter *filter = (Filter *) self;

	for (int i = columns->natts; i > 0; i--)
		if (TupleDescAttr(columns, i - 1)->atttypid == TEXTOID)
			filter->path_column = i;
	filter->client->rStartup(filter->client, operation, columns);
}

static bool
pass_row(TupleTableSlot *row, DestReceiver *self)
{
	const Filter *filter = (Filter *) self;
	bool is_null = true;
	const Datum value = filter->path_column == 0 ? 0 : slot_getattr(row, filter->path_column, &is_null);

	if (!is_null)
	{
		char *path = TextDatumGetCString(value);
		const bool skipped = is_skipped(path);

		pfree(path);
		if (skipped)
			return true;
	}
	return filter->client->receiveSlot(row, filter->client);
}

static void
end_rows(DestReceiver *self)
{
	DestReceiver *client = ((Filter *) self)->client;

	client->rShutdown(client);
}

static void
executor_run(QueryDesc *query, ScanDirection direction, uint64 count RUN_ONCE_PARAMETER)
{
	const ExecutorRun_hook_type run = run_before ? run_before : standard_ExecutorRun;
	Filter filter;

	/* pg_rewind asks for the list with a simple query. */
	if (skip[0] == '\0' || query->dest->mydest != DestRemote)
	{
		run(query, direction, count RUN_ONCE_ARGUMENT);
		return;
	}
	filter = (Filter){
		.receiver = {.receiveSlot = pass_row, .rStartup = begin_rows, .rShutdown = end_rows, .mydest = DestRemote},
		.client = query->dest,
	};
	query->dest = &filter.receiver;
	PG_TRY();
	{
		run(query, direction, count RUN_ONCE_ARGUMENT);
	}
	PG_FINALLY();
	{
		query->dest = filter.client;
	}
	PG_END_TRY();
}

/* As a setting of a role or of the server, it would also apply to sessions that have not asked for it. */
static bool
check_skip(char **value, void **extra, GucSource source)
{
	return **value == '\0' || (source == PGC_S_CLIENT && strlen(*value) == SETTING_LENGTH);
}

void
pgraft_rewind_listing_install(void)
{
	DefineCustomStringVariable("pgraft_rewind.skip", "The WAL that a server which is rewound does not want.", NULL,
							   &skip, "", PGC_BACKEND, GUC_NO_SHOW_ALL | GUC_DISALLOW_IN_FILE, check_skip, NULL, NULL);
	run_before = ExecutorRun_hook;
	ExecutorRun_hook = executor_run;
}
