/*
 * wal_directory.c
 *	  See wal_directory.h.
 */
#include "tools/wal_directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/log.h"

void
pgraft_wal_sync(const PgraftData *data)
{
	int fd = open(data->wal.directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd < 0 || fsync(fd) != 0)
		pgraft_fail("could not write %s: %s; look at the volume's disk", data->wal.directory, strerror(errno));
	close(fd);
}

void
pgraft_wal_path(const PgraftData *data, const char *name, char path[PATH_MAX + 256])
{
	(void) snprintf(path, PATH_MAX + 256, "%s/%.250s", data->wal.directory, name);
}

void
pgraft_wal_remove(const PgraftData *data, const char *name)
{
	char path[PATH_MAX + 256];

	pgraft_wal_path(data, name, path);
	if (unlink(path) != 0 && errno != ENOENT)
		pgraft_fail("could not remove %s: %s; look at the volume's disk", path, strerror(errno));
}

static int
is_history(const struct dirent *entry)
{
	const size_t length = strlen(entry->d_name);

	return length > strlen(HISTORY_ENDING) &&
		   strcmp(entry->d_name + length - strlen(HISTORY_ENDING), HISTORY_ENDING) == 0;
}

void
pgraft_wal_each_history(const PgraftData *data, bool (*act)(const PgraftData *data, const char *name, void *context),
						void *context)
{
	struct dirent **entries;
	const int n = scandir(data->wal.directory, &entries, is_history, alphasort);
	bool proceed = true;

	for (int i = 0; i < n; i++)
	{
		proceed = proceed && act(data, entries[i]->d_name, context);
		free(entries[i]);
	}
	if (n >= 0)
		free(entries);
}

int
pgraft_wal_segments_of(const PgraftData *data, const char *digits, bool remove)
{
	DIR *directory = opendir(data->wal.directory);
	const struct dirent *entry;
	int n = 0;

	while (directory != NULL && (entry = readdir(directory)) != NULL)
	{
		if (strlen(entry->d_name) != SEGMENT_DIGITS || strncmp(entry->d_name, digits, TIMELINE_DIGITS) != 0)
			continue;
		n++;
		if (remove)
			pgraft_wal_remove(data, entry->d_name);
	}
	if (directory != NULL)
		closedir(directory);
	return n;
}
