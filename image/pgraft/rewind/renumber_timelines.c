/*
 * renumber_timelines.c
 *	  Renumbers the timelines of a stopped data directory for pg_rewind.
 *
 *	  pgraft-renumber-timelines <data directory> <number>=<new number> [...]
 *
 * Two servers may independently promote to the same timeline number (safety.md R1).  pg_rewind compares histories by
 * those numbers alone, so it would find no fork, or one that is too late.  Reversing the pairs undoes the change.
 */
#include "postgres_fe.h"

#include <dirent.h>
#include <unistd.h>

#include "access/xlog_internal.h"
#include "catalog/pg_control.h"
#include "common/controldata_utils.h"
#include "common/logging.h"

#define TIMELINE_DIGITS 8

typedef struct Renumbering
{
	TimeLineID number;
	TimeLineID new_number;
} Renumbering;

static Renumbering *renumberings;
static int n_renumberings;

static void
take_pair(const char *text)
{
	Renumbering *pair = &renumberings[n_renumberings++];
	int length = 0;

	if (sscanf(text, "%u=%u%n", &pair->number, &pair->new_number, &length) != 2 || text[length] != '\0' ||
		pair->number == 0 || pair->new_number == 0)
		pg_fatal("\"%s\" is not a pair of timelines; give two numbers from 1 with '=' between them", text);
}

/* Returns number itself if it is not renumbered. */
static TimeLineID
new_number_of(TimeLineID number)
{
	for (int i = 0; i < n_renumberings; i++)
		if (renumberings[i].number == number)
			return renumberings[i].new_number;
	return number;
}

/* Each line of a history file starts with a timeline number. */
static void
copy_history(const char *from, const char *to)
{
	FILE *old = fopen(from, "r");
	FILE *new = fopen(to, "w");
	char line[MAXPGPATH];

	if (old == NULL || new == NULL)
		pg_fatal("could not copy \"%s\" to \"%s\": %m", from, to);
	while (fgets(line, sizeof line, old) != NULL)
	{
		char *rest;
		const TimeLineID number = (TimeLineID) strtoul(line, &rest, 10);

		if (rest == line)
			fputs(line, new);
		else
			fprintf(new, "%u%s", new_number_of(number), rest);
	}
	if (ferror(old) || fclose(new) != 0)
		pg_fatal("could not copy \"%s\" to \"%s\": %m", from, to);
	fclose(old);
}

static void
rename_file(const char *directory, const char *name)
{
	TimeLineID number;
	char from[MAXPGPATH];
	char to[MAXPGPATH];

	if (!(IsXLogFileName(name) || IsPartialXLogFileName(name) || IsTLHistoryFileName(name)) ||
		sscanf(name, "%8X", &number) != 1 || new_number_of(number) == number)
		return;
	snprintf(from, sizeof from, "%s/%s", directory, name);
	snprintf(to, sizeof to, "%s/%08X%s", directory, new_number_of(number), name + TIMELINE_DIGITS);
	if (!IsTLHistoryFileName(name))
	{
		if (rename(from, to) != 0)
			pg_fatal("could not rename \"%s\" to \"%s\": %m", from, to);
		return;
	}
	copy_history(from, to);
	if (unlink(from) != 0)
		pg_fatal("could not remove \"%s\": %m", from);
}

static void
rename_files(const char *data_directory)
{
	char path[MAXPGPATH];
	struct dirent *entry;
	DIR *directory;

	snprintf(path, sizeof path, "%s/pg_wal", data_directory);
	directory = opendir(path);
	if (directory == NULL)
		pg_fatal("could not open directory \"%s\": %m", path);
	while ((entry = readdir(directory)) != NULL)
		rename_file(path, entry->d_name);
	closedir(directory);
}

int
main(int argc, char **argv)
{
	ControlFileData *control;
	bool intact;

	pg_logging_init(argv[0]);
	if (argc < 3)
		pg_fatal("usage: %s <data directory> <number>=<new number> [...]", get_progname(argv[0]));
	renumberings = pg_malloc0_array(Renumbering, argc - 2);
	for (int i = 2; i < argc; i++)
		take_pair(argv[i]);
	control = get_controlfile(argv[1], &intact);
	if (!intact)
		pg_fatal("the control file of \"%s\" is damaged; copy the data again", argv[1]);

	rename_files(argv[1]);
	control->checkPointCopy.ThisTimeLineID = new_number_of(control->checkPointCopy.ThisTimeLineID);
	control->checkPointCopy.PrevTimeLineID = new_number_of(control->checkPointCopy.PrevTimeLineID);
	control->minRecoveryPointTLI = new_number_of(control->minRecoveryPointTLI);
	update_controlfile(argv[1], control, true);
	return 0;
}
