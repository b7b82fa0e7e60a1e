/*
 * linked_wal.c
 *	  See linked_wal.h.
 *
 * Earlier images made hard links in pg_wal.  PostgreSQL recycles each name by itself, so two future segments become one
 * file, and the later segment overwrites the earlier one.
 *
 * WAL before an overwritten segment leads nowhere.  It is removed too, so that the oldest segment tells from where a
 * standby can be served.  Only the link proves that a segment was overwritten, so the files are split last.
 */
#include "tools/linked_wal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/rejoin_file.h"
#include "net/files.h"
#include "tools/before_start.h"
#include "tools/layout.h"
#include "tools/log.h"
#include "tools/wal_directory.h"

#define PARTIAL_ENDING ".partial"

/* Returns the size of a regular file that has several names, or -1. */
static off_t
linked_size(const char *path)
{
	struct stat st;

	return lstat(path, &st) == 0 && S_ISREG(st.st_mode) && st.st_nlink > 1 ? st.st_size : -1;
}

static void
read_beginning(const char *path, void *buf, size_t size)
{
	const int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd >= 0)
		errno = EIO; /* a short read sets none */
	if (fd < 0 || read(fd, buf, size) != (ssize_t) size)
		pgraft_fail("could not read %s: %s; look at the volume's disk", path, strerror(errno));
	close(fd);
}

/* ---- overwritten segments ---- */

static int
is_segment(const struct dirent *entry)
{
	const char *ending = entry->d_name + strspn(entry->d_name, "0123456789ABCDEF");

	return ending == entry->d_name + SEGMENT_DIGITS && (*ending == '\0' || strcmp(ending, PARTIAL_ENDING) == 0);
}

static int
by_position(const struct dirent **one, const struct dirent **other)
{
	return strcmp((*one)->d_name + TIMELINE_DIGITS, (*other)->d_name + TIMELINE_DIGITS);
}

static uint64_t
begin_of(const PgraftData *data, const char *name)
{
	uint32_t high = 0;
	uint32_t low = 0;

	(void) sscanf(name + TIMELINE_DIGITS, "%8" SCNx32 "%8" SCNx32, &high, &low);
	return ((uint64_t) high << 32) + (uint64_t) low * data->wal.segment_size;
}

/* A segment that is only recycled has the address of an earlier one. */
static bool
is_overwritten(const PgraftData *data, const char *name)
{
	char path[PATH_MAX + 256];
	uint8_t header[SHORT_HEADER_SIZE];
	uint16_t magic;
	uint64_t address;

	pgraft_wal_path(data, name, path);
	if (linked_size(path) < (off_t) sizeof header)
		return false;
	read_beginning(path, header, sizeof header);
	memcpy(&magic, header, sizeof magic);
	memcpy(&address, header + PAGE_POSITION, sizeof address);
	return magic == PAGE_MAGIC && address > begin_of(data, name);
}

/* Where recovery begins; 0 if that is unknown.  Rewound data has the primary's pg_control, and begins earlier. */
static uint64_t
recovery_begin(const PgraftData *data, const char *directory)
{
	char path[PATH_MAX];
	char label[4096];
	uint32_t high;
	uint32_t low;
	uint64_t start;
	int rc;

	(void) snprintf(path, sizeof path, "%s/backup_label", directory);
	rc = pgraft_read_file(path, label, sizeof label);
	if (rc == ENOENT)
		return data->redo;
	if (rc != 0 || sscanf(label, "START WAL LOCATION: %" SCNx32 "/%" SCNx32, &high, &low) != 2)
		return 0;
	start = (uint64_t) high << 32 | low;
	return start < data->redo ? start : data->redo;
}

static void
status_name(const char *name, const char *ending, char status[64])
{
	(void) snprintf(status, 64, "archive_status/%.32s%s", name, ending);
}

/* A standby does not archive.  A former primary keeps its .ready files, and PostgreSQL removes WAL regardless of them. */
static bool
awaits_archiving(const PgraftData *data, const char *name)
{
	char status[64];
	char path[PATH_MAX + 256];

	status_name(name, ".ready", status);
	pgraft_wal_path(data, status, path);
	return !data->was_standby && pgraft_file_exists(path);
}

/* One sync each, so that a power cut leaves no hole. */
static void
remove_segment(const PgraftData *data, const char *name)
{
	char status[64];

	pgraft_wal_remove(data, name);
	pgraft_wal_sync(data);
	status_name(name, ".ready", status);
	pgraft_wal_remove(data, status);
	status_name(name, ".done", status);
	pgraft_wal_remove(data, status);
}

/* The rejoin file keeps this data from starting, and an operator who removes it has decided.  A clone drops this one. */
static void
allow_end_at_hole(const PgraftData *data)
{
	const char *wal = data->wal.directory;
	char path[PATH_MAX];
	int rc;

	(void) snprintf(path, sizeof path, "%.*s/" PGRAFT_GIVE_UP_WAL_FILE, (int) (strrchr(wal, '/') - wal), wal);
	rc = pgraft_write_durably(path, "", 0);
	if (rc != 0)
		pgraft_fail("could not write %s: %s; look at the volume's disk", path, strerror(rc));
}

/* Returns the end of the segment if it has to go with all before it, or 0. */
static uint64_t
judge_overwritten(const PgraftData *data, const char *name, uint64_t needed_from, const char *rejoin_file)
{
	const uint64_t end = begin_of(data, name) + data->wal.segment_size;

	if (name[SEGMENT_DIGITS] != '\0')
	{
		pgraft_note("removing %s: it shared its file with a later segment, which has overwritten it", name);
		remove_segment(data, name);
		return 0;
	}
	if (end > needed_from)
	{
		pgraft_note(
			"WAL segment %s shared its file with a later segment, which has overwritten it, and recovery needs "
			"it: the data is copied from the primary; if no other server has it, restore a backup, or remove %s "
			"and restart the container to give up all writes from that segment on",
			name, rejoin_file);
		pgraft_discard_with_hole(data, rejoin_file);
		allow_end_at_hole(data);
		return 0;
	}
	pgraft_note("removing %s and the WAL before it: it shared its file with a later segment, which has overwritten it; "
				"recovery does not need it%s",
				name, awaits_archiving(data, name) ? ", but the archive lacks it: make a new backup" : "");
	return end;
}

static void
remove_overwritten(const PgraftData *data, uint64_t needed_from, const char *rejoin_file)
{
	struct dirent **entries;
	const int n = scandir(data->wal.directory, &entries, is_segment, by_position);
	uint64_t keep_from = 0;

	for (int i = 0; i < n; i++)
		if (is_overwritten(data, entries[i]->d_name))
		{
			const uint64_t end = judge_overwritten(data, entries[i]->d_name, needed_from, rejoin_file);

			keep_from = end > keep_from ? end : keep_from;
		}
	for (int i = 0; i < n; i++)
	{
		const char *name = entries[i]->d_name;

		if (begin_of(data, name) < keep_from && (is_overwritten(data, name) || !awaits_archiving(data, name)))
			remove_segment(data, name);
		free(entries[i]);
	}
	if (n >= 0)
		free(entries);
}

/* ---- links ---- */

static void
split(const PgraftData *data, const char *name)
{
	char path[PATH_MAX + 256];
	off_t size;
	char *content;
	int rc;

	pgraft_wal_path(data, name, path);
	size = linked_size(path);
	if (size < 0)
		return;
	pgraft_note("giving %s a file of its own: it shared one with another name", name);
	content = pgraft_resize(NULL, (size_t) size + 1);
	read_beginning(path, content, (size_t) size);
	rc = pgraft_write_durably(path, content, (size_t) size);
	if (rc != 0)
		pgraft_fail("could not write %s: %s; look at the volume's disk", path, strerror(rc));
	free(content);
}

void
pgraft_separate_linked_wal(const PgraftData *data, const char *directory, const char *rejoin_file)
{
	struct dirent **entries;
	int n;

	if (data->wal.segment_size != 0)
		remove_overwritten(data, recovery_begin(data, directory), rejoin_file);
	n = scandir(data->wal.directory, &entries, NULL, alphasort);
	for (int i = 0; i < n; i++)
	{
		split(data, entries[i]->d_name);
		free(entries[i]);
	}
	if (n >= 0)
		free(entries);
}
