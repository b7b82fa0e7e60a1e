/*
 * timeline_files.c
 *	  See timeline_files.h.
 *
 * Timeline numbers repeat, so a .history file in pg_wal may describe a timeline that this data was never on.
 * PostgreSQL would not fetch such a stale file again, so only the files that pgraft.chain confirms are kept.
 */
#include "tools/timeline_files.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "core/text_parts.h"
#include "core/text_writer.h"
#include "net/files.h"
#include "tools/log.h"
#include "tools/wal_directory.h"

#define FILE_NAME_SIZE (TIMELINE_DIGITS + sizeof HISTORY_ENDING)

/* Room for a line that is written here: a timeline, an LSN and a term. */
#define LINE_SIZE 64

static bool
take_step(const char *line, PgraftTimelineSwitch *step)
{
	uint64_t timeline;

	if (!pgraft_take_number(&line, 10, UINT32_MAX, &timeline) || (*line != ' ' && *line != '\t'))
		return false;
	pgraft_skip_blanks(&line);
	step->timeline = (uint32_t) timeline;
	return pgraft_take_lsn(&line, &step->lsn);
}

static int
take_steps(const char *text, PgraftTimelineSwitch **steps)
{
	int n = 0;
	int capacity = 0;

	for (const char *line = text; *line != '\0'; line += strcspn(line, "\n"), line += *line == '\n')
	{
		pgraft_skip_blanks(&line);
		if (*line == '#' || *line == '\n' || *line == '\0')
			continue;
		if (n == capacity)
		{
			capacity = capacity * 2 + 16;
			*steps = pgraft_resize(*steps, (size_t) capacity * sizeof **steps);
		}
		if (!take_step(line, &(*steps)[n++]))
			return 0;
	}
	return n;
}

uint32_t
pgraft_timeline_of_file(const char *name)
{
	char digits[TIMELINE_DIGITS + 1];
	const char *text = digits;
	uint64_t timeline;

	if (strlen(name) != TIMELINE_DIGITS + strlen(HISTORY_ENDING))
		return 0;
	memcpy(digits, name, TIMELINE_DIGITS);
	digits[TIMELINE_DIGITS] = '\0';
	return pgraft_take_number(&text, 16, UINT32_MAX, &timeline) && *text == '\0' ? (uint32_t) timeline : 0;
}

/* Each promotion adds a line, and PostgreSQL never drops one, so the file has no size limit. */
PgraftTimelineFile
pgraft_timeline_file_read(const PgraftData *data, const char *name)
{
	char path[PATH_MAX + 256];
	PgraftTimelineFile history = {.timeline = pgraft_timeline_of_file(name)};
	struct stat file;
	char *text = NULL;
	int rc;

	pgraft_wal_path(data, name, path);
	rc = stat(path, &file) == 0 ? 0 : errno;
	if (rc == 0)
	{
		const size_t size = (size_t) file.st_size + 2; /* the NUL, and a byte that shows the end of the file */

		text = pgraft_resize(NULL, size);
		rc = pgraft_read_file(path, text, size);
	}
	if (rc == 0)
		history.n = take_steps(text, &history.steps);
	else if (rc != EBADMSG)
		pgraft_fail("could not read %s: %s; look at the volume's disk", path, strerror(rc));
	free(text);
	return history;
}

static int
compare_timeline(const void *timeline, const void *entry)
{
	const uint32_t wanted = *(const uint32_t *) timeline;
	const uint32_t present = ((const PgraftPromotion *) entry)->timeline;

	return (wanted > present) - (wanted < present);
}

const PgraftPromotion *
pgraft_timeline_promotion(const PgraftData *data, uint32_t timeline)
{
	return bsearch(&timeline, data->entries, (size_t) data->n_entries, sizeof data->entries[0], compare_timeline);
}

bool
pgraft_timeline_is_forgotten(const PgraftData *data, uint32_t timeline)
{
	return data->n_entries > 0 && timeline > PGRAFT_FIRST_TIMELINE && timeline <= data->entries[0].parent;
}

/* Is the file's timeline in the promotion history, and does every line agree with that history? */
static bool
is_confirmed(const PgraftData *data, const PgraftTimelineFile *history)
{
	uint32_t timeline = history->timeline;

	/* Recovery looks for the newest timeline by counting up from the one in pg_control. */
	if (pgraft_timeline_is_forgotten(data, timeline))
		return timeline >= data->timeline && history->n > 0;
	if (pgraft_timeline_promotion(data, timeline) == NULL)
		return false;
	for (int i = history->n - 1; i >= 0; i--)
	{
		const PgraftPromotion *entry = pgraft_timeline_promotion(data, timeline);
		const PgraftTimelineSwitch *step = &history->steps[i];

		if (entry != NULL &&
			(entry->parent != step->timeline || (entry->fork_lsn != 0 && entry->fork_lsn != step->lsn)))
			return false;
		timeline = step->timeline;
	}
	return history->n > 0;
}

static bool
remove_unconfirmed(const PgraftData *data, const char *name, void *removed)
{
	PgraftTimelineFile history = pgraft_timeline_file_read(data, name);

	if (!is_confirmed(data, &history))
	{
		pgraft_note("removing %s: it is not in this data's promotion history", name);
		pgraft_wal_remove(data, name);
		*(bool *) removed = true;
	}
	free(history.steps);
	return true;
}

static void
name_file(const PgraftData *data, uint32_t timeline, char name[FILE_NAME_SIZE], char path[PATH_MAX + 256])
{
	(void) snprintf(name, FILE_NAME_SIZE, "%08" PRIX32 HISTORY_ENDING, timeline);
	pgraft_wal_path(data, name, path);
}

static bool
has_file(const PgraftData *data, uint32_t timeline)
{
	char name[FILE_NAME_SIZE];
	char path[PATH_MAX + 256];

	name_file(data, timeline, name, path);
	return pgraft_file_exists(path);
}

/* Reads the newest file that there is.  The first timeline has none, and no steps.  The caller frees steps. */
static PgraftTimelineFile
read_newest(const PgraftData *data)
{
	for (int i = data->n_entries - 1; i >= 0; i--)
	{
		char name[FILE_NAME_SIZE];
		char path[PATH_MAX + 256];

		name_file(data, data->entries[i].timeline, name, path);
		if (pgraft_file_exists(path))
			return pgraft_timeline_file_read(data, name);
	}
	return (PgraftTimelineFile){.timeline = PGRAFT_FIRST_TIMELINE};
}

/*
 * Returns the steps to the newest timeline that can be told.  A file has the oldest ones, which the promotion history
 * may have dropped, and that history has the ones after the file.  The caller frees steps.
 */
static PgraftTimelineFile
known_history(const PgraftData *data)
{
	PgraftTimelineFile known = read_newest(data);

	known.steps = pgraft_resize(known.steps, (size_t) (known.n + data->n_entries + 1) * sizeof *known.steps);
	for (int i = 0; i < data->n_entries; i++)
	{
		const PgraftPromotion *entry = &data->entries[i];

		if (entry->parent != known.timeline || entry->fork_lsn == 0)
			continue;
		known.steps[known.n++] = (PgraftTimelineSwitch){.timeline = entry->parent, .lsn = entry->fork_lsn};
		known.timeline = entry->timeline;
	}
	return known;
}

/* A timeline's file is the beginning of that of a later one.  Returns 0 or an errno. */
static int
write_file(const PgraftData *data, const PgraftTimelineFile *known, const PgraftPromotion *entry, const char *path)
{
	const size_t size = (size_t) known->n * LINE_SIZE;
	char *buf = pgraft_resize(NULL, size);
	PgraftText text;
	int rc;

	pgraft_text_begin(&text, buf, size);
	for (int i = 0; i < known->n && known->steps[i].timeline <= entry->parent; i++)
	{
		const PgraftPromotion *next =
			pgraft_timeline_promotion(data, i + 1 < known->n ? known->steps[i + 1].timeline : known->timeline);

		pgraft_text_add(&text, "%" PRIu32 "\t" PGRAFT_LSN_FORMAT "\t", known->steps[i].timeline,
						PGRAFT_LSN_ARGS(known->steps[i].lsn));
		if (next != NULL)
			pgraft_text_add(&text, "term %" PRIu64 "\n", next->term);
		else
			pgraft_text_add(&text, "promotion\n");
	}
	rc = pgraft_write_unsynced(path, buf, text.used);
	free(buf);
	return rc;
}

/*
 * Does the data have WAL of this timeline, or pages that it changed?  Its segments do not prove that, because a
 * promotion makes them before it writes the history file.
 */
static bool
has_reached(const PgraftData *data, const PgraftPromotion *entry)
{
	return data->timeline == entry->timeline ||
		   (entry->fork_lsn != 0 && pgraft_timeline_end(&data->wal, entry->timeline) > entry->fork_lsn);
}

/* Recovery counts the files up from the timeline in pg_control, and takes the first that is missing for the end. */
static bool
is_needed(const PgraftData *data, const PgraftPromotion *entry)
{
	if (entry->timeline < data->timeline)
		return false;
	for (const PgraftPromotion *later = entry; later < data->entries + data->n_entries; later++)
		if (has_reached(data, later))
			return true;
	return false;
}

/*
 * A clone has only the newest file, and a standby of this server will ask for each one after its own timeline.
 *
 * Skips fsync: a clone may lack hundreds of files, and lost ones are rewritten before the next start.
 */
static void
write_missing(const PgraftData *data)
{
	PgraftTimelineFile known = known_history(data);
	int written = 0;

	for (int i = 0; i < data->n_entries && data->entries[i].timeline <= known.timeline; i++)
	{
		const PgraftPromotion *entry = &data->entries[i];
		char name[FILE_NAME_SIZE];
		char path[PATH_MAX + 256];
		int rc;

		name_file(data, entry->timeline, name, path);
		if (pgraft_file_exists(path))
			continue;
		rc = write_file(data, &known, entry, path);
		if (rc == 0)
			written++;
		else if (is_needed(data, entry))
			pgraft_fail("could not write %s: %s; look at the volume's disk", path, strerror(rc));
		else /* PostgreSQL can fetch the file if it needs it */
			pgraft_note("could not write %s: %s; look at the volume's disk", path, strerror(rc));
	}
	free(known.steps);
	if (written > 0)
		pgraft_note("%d missing history files are written again, from the promotion history", written);
}

bool
pgraft_repair_timeline_files(const PgraftData *data)
{
	bool removed = false;

	pgraft_wal_each_history(data, remove_unconfirmed, &removed);
	if (removed)
		pgraft_wal_sync(data);
	write_missing(data);
	for (int i = 0; i < data->n_entries; i++)
	{
		const PgraftPromotion *entry = &data->entries[i];

		if (has_file(data, entry->timeline) || !is_needed(data, entry))
			continue;
		pgraft_note("%08" PRIX32 HISTORY_ENDING " is missing, and recovery would stop short of WAL that this data has: "
					"the data is cloned",
					entry->timeline);
		return false;
	}
	return true;
}
