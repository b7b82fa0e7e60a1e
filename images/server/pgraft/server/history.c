/*
 * history.c
 *	  See history.h.
 */
#include "postgres.h"

#include "access/timeline.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"

#include "core/history_file.h"
#include "net/files.h"
#include "server/history.h"

/* An entry takes at most 70 characters. */

static const char *
history_path(void)
{
	static char path[MAXPGPATH];

	snprintf(path, sizeof path, "%s/pgraft.chain", DataDir);
	return path;
}

void
pgraft_history_load(PgraftHistory *history)
{
	char *text = palloc(PGRAFT_HISTORY_TEXT_SIZE);
	char why[256];
	int rc = pgraft_read_file(history_path(), text, PGRAFT_HISTORY_TEXT_SIZE);

	history->n = 0;
	if (rc != 0 && rc != ENOENT)
	{
		errno = rc;
		ereport(ERROR, errcode_for_file_access(), errmsg("could not read \"%s\": %m", history_path()));
	}
	if (rc == 0)
		history->n = pgraft_history_parse(text, history->entries, PGRAFT_MAX_PROMOTIONS, why, sizeof why);
	if (history->n < 0)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED), errmsg("\"%s\" is damaged: %s", history_path(), why),
				errhint("Clone this server again."));
	pfree(text);
}

void
pgraft_history_save(const PgraftHistory *history)
{
	char *text = palloc(PGRAFT_HISTORY_TEXT_SIZE);
	size_t size = pgraft_history_format(history->entries, history->n, text, PGRAFT_HISTORY_TEXT_SIZE);
	int rc = size == 0 ? EFBIG : pgraft_write_durably(history_path(), text, size);

	pfree(text);
	if (rc != 0)
	{
		errno = rc;
		ereport(ERROR, errcode_for_file_access(), errmsg("could not write \"%s\": %m", history_path()));
	}
}

void
pgraft_history_report(const PgraftHistory *history, PgraftReport *report)
{
	report->n_entries = Min(history->n, PGRAFT_REPORT_ENTRIES);
	memcpy(report->entries, history->entries + history->n - report->n_entries,
		   sizeof(PgraftPromotion) * report->n_entries);
}

void
pgraft_history_append(PgraftHistory *history, const PgraftPromotion *entry)
{
	if (history->n == PGRAFT_MAX_PROMOTIONS)
	{
		history->n--;
		memmove(history->entries, history->entries + 1, sizeof(PgraftPromotion) * history->n);
	}
	history->entries[history->n++] = *entry;
}

/*
 * Copies parent and fork point from PostgreSQL's timeline history, which lists each timeline before its parent.
 * Returns false if the timeline is not in it.
 */
static bool
take_from_timelines(List *timelines, PgraftPromotion *entry)
{
	for (int i = 0; i + 1 < list_length(timelines); i++)
	{
		const TimeLineHistoryEntry *timeline_entry = list_nth(timelines, i);
		const TimeLineHistoryEntry *parent = list_nth(timelines, i + 1);

		if (timeline_entry->tli != entry->timeline)
			continue;
		entry->parent = parent->tli;
		entry->fork_lsn = timeline_entry->begin;
		return true;
	}
	return false;
}

void
pgraft_history_settle(PgraftHistory *history, uint32_t current_timeline)
{
	List *timelines = readTimeLineHistory(current_timeline);
	int kept = 0;

	for (int i = 0; i < history->n; i++)
		if (take_from_timelines(timelines, &history->entries[i]))
			history->entries[kept++] = history->entries[i];
	history->n = kept;
	list_free_deep(timelines);
}

uint32_t
pgraft_newest_timeline(void)
{
	TimeLineID replayed;

	(void) GetXLogReplayRecPtr(&replayed);
	return findNewestTimeLine(replayed);
}
