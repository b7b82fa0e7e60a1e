/*
 * rewind_checks.c
 *	  See rewind_checks.h.
 */
#include "tools/rewind_checks.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/history_file.h"
#include "core/position.h"
#include "core/text_parts.h"
#include "net/files.h"
#include "tools/log.h"
#include "tools/timeline_files.h"
#include "tools/wal_directory.h"

static int
read_primary(const char *path, PgraftPromotion *entries)
{
	static char text[PGRAFT_HISTORY_TEXT_SIZE];
	char why[256] = "it is empty";
	const int rc = pgraft_read_file(path, text, sizeof text);
	int n;

	if (rc != 0)
		pgraft_fail("could not read the primary's promotion history from %s: %s; ask the primary again", path,
					strerror(rc));
	n = pgraft_history_parse(text, entries, PGRAFT_MAX_PROMOTIONS, why, sizeof why);
	if (n < 1)
		pgraft_fail("the primary's promotion history cannot be used: %s; ask the primary again", why);
	return n;
}

/*
 * The primary's history has given an abandoned timeline's number to another promotion.  pg_rewind compares nothing but
 * numbers and forks, so it would find no fork, or one that is too late.
 */
void
pgraft_expect_ancestor(const PgraftData *data, const char *primary_file)
{
	static PgraftPromotion primary[PGRAFT_MAX_PROMOTIONS];
	const int n_primary = read_primary(primary_file, primary);
	const int common = pgraft_entries_in_common(data->entries, data->n_entries, primary, n_primary);

	if (common < 0)
		pgraft_fail("cannot determine where this data left the primary's history");
	if (common < data->n_entries)
		pgraft_fail("timeline %" PRIu32 " of this data, from the promotion of term %" PRIu64
					", is not in the primary's history",
					data->entries[common].timeline, data->entries[common].term);
}

/*
 * A primary's backup has no page or hint bit newer than its WAL.  The source may have become a standby before the copy
 * began, and then its promotion history need not be that of the pages.
 */
uint64_t
pgraft_expect_prefix(const PgraftData *copy, const char *primary_file)
{
	static PgraftPromotion primary[PGRAFT_MAX_PROMOTIONS];
	const int n_primary = read_primary(primary_file, primary);
	const uint64_t end = pgraft_timeline_end(&copy->wal, copy->timeline);

	if (copy->was_standby || copy->timeline != pgraft_data_newest_timeline(copy) || end == 0)
		pgraft_fail("the copy has no WAL of a primary of timeline %" PRIu32, pgraft_data_newest_timeline(copy));
	if (pgraft_history_fit(copy->entries, copy->n_entries, end, primary, n_primary) != PGRAFT_FIT_FOLLOW)
		pgraft_fail("the copy ends at " PGRAFT_LSN_FORMAT " of timeline %" PRIu32
					", which is not in the primary's history",
					PGRAFT_LSN_ARGS(end), copy->timeline);
	return end;
}

static uint32_t
timeline_that_ends(const PgraftTimelineFile *history, uint64_t segment_end)
{
	for (int i = 0; i < history->n; i++)
		if (history->steps[i].lsn >= segment_end)
			return history->steps[i].timeline;
	return history->timeline;
}

/*
 * pg_rewind keeps this data's segments only from the common checkpoint's record on, but replay starts at its redo
 * point.  Those before it come from the primary, which may have recycled them.  And without the primary's copy of the
 * fork's segment, recovery would read this data's own, past the fork.
 */
void
pgraft_expect_wal(const PgraftData *data, uint64_t start, uint64_t fork)
{
	const uint64_t size = data->wal.segment_size;
	char name[SEGMENT_DIGITS + 1];
	char path[PATH_MAX + 256];
	PgraftTimelineFile history;

	if (size == 0)
		pgraft_fail("pg_control cannot be read");
	(void) snprintf(name, sizeof name, "%08" PRIX32 HISTORY_ENDING, pgraft_data_newest_timeline(data));
	history = pgraft_timeline_file_read(data, name);
	for (uint64_t segment = start / size; segment <= fork / size; segment++)
	{
		pgraft_segment_name(&data->wal, timeline_that_ends(&history, (segment + 1) * size), segment * size, name);
		pgraft_wal_path(data, name, path);
		if (!pgraft_file_exists(path))
			pgraft_fail("replay needs segment %s, which the primary no longer has", name);
	}
	free(history.steps);
}
