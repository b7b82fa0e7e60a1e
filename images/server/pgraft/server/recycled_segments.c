/*
 * recycled_segments.c
 *	  See recycled_segments.h.
 *
 * Confirmed WAL must not be in a file that reverts to its old name after a crash.  PostgreSQL creates a timeline's
 * first segment before it writes to later ones, and that syncs the directory.  We sync it only if the first segment
 * already exists.
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogarchive.h"
#include "storage/fd.h"

#include "server/recycled_segments.h"

/* A recycled file has the pages of an earlier segment.  Real WAL, once renamed, would pass for the new timeline's. */
static bool
is_recycled(const char *path, XLogSegNo segment)
{
	XLogPageHeaderData header;
	int fd = open(path, O_RDONLY | O_CLOEXEC | PG_BINARY);
	bool recycled = fd >= 0 && pg_pread(fd, &header, sizeof header, 0) == (ssize_t) sizeof header &&
					header.xlp_pageaddr != segment * wal_segment_size;

	if (fd >= 0)
		close(fd);
	return recycled;
}

/*
 * One scan saves hundreds of existence checks, each as slow as a rename, while clients wait.  A new timeline has
 * segments only if an earlier promotion to it failed.
 */
static bool
has_segments(TimeLineID timeline)
{
	DIR *dir = AllocateDir(XLOGDIR);
	struct dirent *entry;
	bool found = false;

	while (!found && (entry = ReadDirExtended(dir, XLOGDIR, LOG)) != NULL)
	{
		TimeLineID its;
		XLogSegNo segment;

		if (!IsXLogFileName(entry->d_name))
			continue;
		XLogFromFileName(entry->d_name, &its, &segment, wal_segment_size);
		found = its == timeline;
	}
	FreeDir(dir);
	return found;
}

/* Returns whether the file was renamed. */
static bool
give_timeline(const char *name, XLogSegNo segment, TimeLineID timeline, bool has_some)
{
	char path[MAXPGPATH];
	char new_path[MAXPGPATH];

	snprintf(path, sizeof path, XLOGDIR "/%s", name);
	XLogFilePath(new_path, timeline, segment, wal_segment_size);

	/* The archiver may still want a file of this name. */
	if (!is_recycled(path, segment) || (XLogArchivingActive() && XLogArchiveIsReady(name)) ||
		(has_some && access(new_path, F_OK) == 0))
		return false;
	if (rename(path, new_path) == 0)
		return true;
	ereport(LOG, errcode_for_file_access(), errmsg("could not rename file \"%s\" to \"%s\": %m", path, new_path));
	return false;
}

void
pgraft_recycled_segments_rename(XLogRecPtr begin, TimeLineID timeline)
{
	XLogSegNo first = begin / wal_segment_size;
	const bool has_some = has_segments(timeline);
	bool renamed = false;
	DIR *dir = AllocateDir(XLOGDIR);
	struct dirent *entry;
	char path[MAXPGPATH];

	while ((entry = ReadDirExtended(dir, XLOGDIR, LOG)) != NULL)
	{
		TimeLineID former;
		XLogSegNo segment;

		if (!IsXLogFileName(entry->d_name))
			continue;
		XLogFromFileName(entry->d_name, &former, &segment, wal_segment_size);
		if (former < timeline && segment > first)
			renamed |= give_timeline(entry->d_name, segment, timeline, has_some);
	}
	FreeDir(dir);
	XLogFilePath(path, timeline, first, wal_segment_size);
	if (renamed && access(path, F_OK) == 0)
		fsync_fname(XLOGDIR, true);
}
