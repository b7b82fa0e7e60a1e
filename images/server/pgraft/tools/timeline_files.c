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

#include "core/history_file.h"
#include "core/text_parts.h"
#include "net/files.h"
#include "tools/log.h"
#include "tools/wal_directory.h"

#define FILE_NAME_SIZE (TIMELINE_DIGITS + sizeof HISTORY_ENDING)
#define MAX_FILE_SIZE  (1024 * 1024)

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

PgraftTimelineFile
pgraft_timeline_file_read(const PgraftData *data, const char *name)
{
	static char text[MAX_FILE_SIZE];
	char path[PATH_MAX + 256];
	PgraftTimelineFile history = {.timeline = pgraft_timeline_of_file(name)};
	int rc;

	pgraft_wal_path(data, name, path);
	rc = pgraft_read_file(path, text, sizeof text);
	if (rc == 0)
		history.n = take_steps(text, &history.steps);
	else if (rc != EFBIG && rc != EBADMSG)
		pgraft_fail("could not read %s: %s; look at the volume's disk", path, strerror(rc));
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

/* Reads the newest file that there is.  The caller frees steps. */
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
	return (PgraftTimelineFile){0};
}

/* A timeline's file is the beginning of that of a later one.  Returns 0 if `later` does not reach the entry. */
static size_t
format_from_later(const PgraftTimelineFile *later, const PgraftPromotion *entry, char *buf, size_t size)
{
	PgraftText text;

	if (later->timeline <= entry->timeline)
		return 0;
	pgraft_text_begin(&text, buf, size);
	for (int i = 0; i < later->n && later->steps[i].timeline <= entry->parent; i++)
		pgraft_text_add(&text, "%" PRIu32 "\t" PGRAFT_LSN_FORMAT "\tpromotion\n", later->steps[i].timeline,
						PGRAFT_LSN_ARGS(later->steps[i].lsn));
	return text.failed ? 0 : text.used;
}

/*
 * A clone has only the newest file, and a standby of this server will ask for each one after its own timeline.  Once the
 * promotion history has dropped entries, the first lines can come only from that newest file.
 *
 * Skips fsync: a clone may lack hundreds of files, and lost ones are rewritten before the next start.
 */
static void
write_missing(const PgraftData *data)
{
	static char text[MAX_FILE_SIZE];
	const bool is_shortened = data->n_entries > 0 && data->entries[0].parent != PGRAFT_FIRST_TIMELINE;
	PgraftTimelineFile newest = is_shortened ? read_newest(data) : (PgraftTimelineFile){0};
	int written = 0;

	for (int n = 1; n <= data->n_entries; n++)
	{
		char name[FILE_NAME_SIZE];
		char path[PATH_MAX + 256];
		size_t size;
		int rc;

		name_file(data, data->entries[n - 1].timeline, name, path);
		if (pgraft_file_exists(path))
			continue;
		size = is_shortened ? format_from_later(&newest, &data->entries[n - 1], text, sizeof text)
							: pgraft_timeline_history_format(data->entries, n, text, sizeof text);
		if (size == 0)
			continue;
		rc = pgraft_write_unsynced(path, text, size);
		if (rc != 0)
		{
			/* Not fatal: PostgreSQL can fetch the file if it needs it. */
			pgraft_note("could not write %s: %s; look at the volume's disk", path, strerror(rc));
			break;
		}
		written++;
	}
	free(newest.steps);
	if (written > 0)
		pgraft_note("%d missing history files are written again, from the promotion history", written);
}

void
pgraft_repair_timeline_files(const PgraftData *data)
{
	bool removed = false;

	pgraft_wal_each_history(data, remove_unconfirmed, &removed);
	if (removed)
		pgraft_wal_sync(data);
	write_missing(data);
}
