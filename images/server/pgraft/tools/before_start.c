/*
 * before_start.c
 *	  See before_start.h.
 *
 * A timeline that has WAL but is not in the history was promoted by hand.  Recovery would neither see nor undo its
 * changes to pages, so the data is cloned.  The fork becomes the last known position (R3).
 *
 * A server that has just begun to stream a new timeline has two copies of the fork's segment: the old timeline's up to
 * the fork, and a partial one of the new timeline.  Recovery reads only the new copy.  If that is the shorter one it
 * must be removed, or confirmed WAL would be lost.
 */
#include "tools/before_start.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/rejoin_file.h"
#include "net/files.h"
#include "tools/log.h"
#include "tools/timeline_files.h"
#include "tools/wal_directory.h"

/* ---- promotions by hand ---- */

/* Marks the data as unusable and requests a clone from any primary.  old is its last known position. */
static void
request_clone(const PgraftReport *old, const char *rejoin_file)
{
	const PgraftRejoin rejoin = {.clone = true, .state = PGRAFT_REJOIN_WORKING, .incomplete = true, .old = *old};
	char text[PGRAFT_REJOIN_TEXT_SIZE];
	const size_t size = pgraft_rejoin_format(&rejoin, text, sizeof text);
	const int rc = pgraft_write_durably(rejoin_file, text, size);

	if (rc != 0)
		pgraft_fail("could not write %s: %s; look at the volume's disk", rejoin_file, strerror(rc));
}

/* Returns the LSN at which the file's timeline left this data's newest known timeline, or 0. */
static uint64_t
fork_of(const PgraftData *data, const PgraftTimelineFile *history)
{
	const uint32_t newest = pgraft_data_newest_timeline(data);

	for (int i = 0; i < history->n; i++)
		if (history->steps[i].timeline == newest)
			return history->steps[i].lsn;
	return 0;
}

/* PostgreSQL records a timeline in pg_control before it writes the first page of that timeline. */
static bool
may_be_replayed(const PgraftData *data, uint32_t timeline)
{
	return data->timeline == 0 || data->timeline == timeline;
}

typedef struct HandMade
{
	const char *rejoin_file;
	bool found;
} HandMade;

static bool
discard(const PgraftData *data, const char *name, void *context)
{
	HandMade *hand_made = context;
	const uint32_t timeline = pgraft_timeline_of_file(name);
	PgraftTimelineFile history;
	PgraftReport old = {0};
	uint64_t fork;

	if (timeline == 0 || pgraft_timeline_promotion(data, timeline) != NULL ||
		pgraft_timeline_is_forgotten(data, timeline) || pgraft_wal_segments_of(data, name, false) == 0)
		return true;
	if (!may_be_replayed(data, timeline))
	{
		pgraft_note("removing the WAL of timeline %.8s: it was received and never replayed, and is not in this data's "
					"promotion history",
					name);
		pgraft_wal_remove(data, name);
		(void) pgraft_wal_segments_of(data, name, true);
		pgraft_wal_sync(data);
		return true;
	}
	history = pgraft_timeline_file_read(data, name);
	fork = fork_of(data, &history);
	free(history.steps);
	if (fork == 0)
		pgraft_fail("timeline %.8s in %s was promoted by hand, and does not say where it left the cluster's history; "
					"remove the data directory: the data is copied again then",
					name, data->wal.directory);
	pgraft_note("timeline %.8s was promoted by hand: the data is cloned", name);
	pgraft_data_report(data, fork, &old);
	request_clone(&old, hand_made->rejoin_file);
	hand_made->found = true;
	return false;
}

bool
pgraft_discard_hand_made(const PgraftData *data, const char *rejoin_file)
{
	HandMade hand_made = {.rejoin_file = rejoin_file};

	if (!pgraft_file_exists(rejoin_file))
		pgraft_wal_each_history(data, discard, &hand_made);
	return hand_made.found;
}

/* ---- pages whose WAL is lost ---- */

/* Returns the LSN at which this data's history left the timeline, or 0 if it has not or the LSN is unknown. */
static uint64_t
left_at(const PgraftData *data, uint32_t timeline)
{
	for (int i = 0; i < data->n_entries; i++)
		if (data->entries[i].parent == timeline)
			return data->entries[i].fork_lsn;
	return 0;
}

/* Returns false if the file is missing or damaged. */
static bool
read_rejoin(const char *rejoin_file, PgraftRejoin *rejoin)
{
	char text[PGRAFT_REJOIN_TEXT_SIZE];
	char why[256];

	return pgraft_read_file(rejoin_file, text, sizeof text) == 0 && pgraft_rejoin_parse(text, rejoin, why, sizeof why);
}

bool
pgraft_discard_unreachable(const PgraftData *data, const char *rejoin_file)
{
	const uint64_t left = left_at(data, data->recovery_timeline);
	PgraftRejoin rejoin;

	if (left == 0 || data->recovery_point <= left || !read_rejoin(rejoin_file, &rejoin))
		return false;
	pgraft_note("the data was taken from a primary whose last writes are gone: it is copied again");
	request_clone(&rejoin.old, rejoin_file);
	return true;
}

/* A rewind that was only requested may have taken the hole for the end of WAL. */
void
pgraft_discard_with_hole(const PgraftData *data, const char *rejoin_file)
{
	PgraftRejoin rejoin;
	PgraftReport old = {0};

	if (read_rejoin(rejoin_file, &rejoin) && (rejoin.incomplete || rejoin.state != PGRAFT_REJOIN_REQUESTED))
		old = rejoin.old;
	else
		pgraft_data_report(data, pgraft_data_position(data).lsn, &old);
	request_clone(&old, rejoin_file);
}

/* ---- segments of two timelines ---- */

/*
 * Returns where the complete records in the segment of fork end, but at most fork.  A rewind leaves this server's own
 * records after it in the parent's file.
 */
static uint64_t
end_before(const PgraftData *data, uint32_t timeline, uint64_t fork)
{
	const uint64_t begin = fork - fork % data->wal.segment_size;
	const PgraftWalRange range = {
		.timeline = timeline, .from = begin, .limit = begin + data->wal.segment_size, .enough = UINT64_MAX};
	const uint64_t end = pgraft_wal_records(&data->wal, range).end;

	return end < fork ? end : fork;
}

/* Does the segment of lsn have a record that starts at or after lsn? */
static bool
reaches(const PgraftData *data, uint32_t timeline, uint64_t lsn)
{
	const uint64_t begin = lsn - lsn % data->wal.segment_size;
	const PgraftWalRange range = {
		.timeline = timeline, .from = lsn, .limit = begin + data->wal.segment_size, .enough = lsn};
	const PgraftRecords records = pgraft_wal_records(&data->wal, range);

	return records.last != 0 && records.last >= lsn;
}

static bool
has_segment(const PgraftData *data, uint32_t timeline, uint64_t lsn, char name[25])
{
	char path[PATH_MAX + 256];

	pgraft_segment_name(&data->wal, timeline, lsn, name);
	pgraft_wal_path(data, name, path);
	return pgraft_file_exists(path);
}

/* Walks back from the newest promotion until one has WAL of its own. */
void
pgraft_remove_partial_segments(const PgraftData *data)
{
	bool removed = false;

	for (int i = data->n_entries - 1; i >= 0 && data->wal.segment_size != 0; i--)
	{
		const PgraftPromotion *entry = &data->entries[i];
		char newer[25];
		char older[25];

		if (!has_segment(data, entry->timeline, entry->fork_lsn, newer))
			continue;
		if (reaches(data, entry->timeline, entry->fork_lsn))
			break;
		if (!has_segment(data, entry->parent, entry->fork_lsn, older) ||
			end_before(data, entry->parent, entry->fork_lsn) <= end_before(data, entry->timeline, entry->fork_lsn))
			continue;
		pgraft_note("removing %s: %s, of the timeline before, has more of what came before the fork", newer, older);
		pgraft_wal_remove(data, newer);
		removed = true;
	}
	if (removed)
		pgraft_wal_sync(data);
}
