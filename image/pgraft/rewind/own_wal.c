/*
 * own_wal.c
 *	  Restores a server's own WAL up to the fork, after pg_rewind has removed the files that the primary lacks.
 *
 *	  pgraft-own-wal <kept segments> <pg_wal> <bytes of a segment> <first LSN> <LSN of the fork>
 *					 <its timeline> <new timeline>
 *
 * Recovery replays this server's own segments from the first LSN to the fork, and streams the rest.  WAL after the fork
 * never reached the primary, and is cut off.  All other segments are recycled for the WAL to be received, because
 * creating a segment takes longer than receiving it.
 *
 * A promotion copies the last segment of the old timeline, and may rename the original.  Segments of abandoned
 * timelines must not keep their names, which may collide with the primary's.
 */
#include "postgres_fe.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/xlog_internal.h"
#include "common/logging.h"

static const char *kept_dir;
static const char *wal_dir;
static int segment_size;
static XLogSegNo first;
static XLogSegNo last; /* the segment that contains the fork */

static XLogRecPtr
parse_lsn(const char *text)
{
	uint32 high;
	uint32 low;
	int length = 0;

	if (sscanf(text, "%8X/%8X%n", &high, &low, &length) != 2 || text[length] != '\0')
		pg_fatal("\"%s\" is not a WAL position; give one such as 0/3000148", text);
	return ((XLogRecPtr) high << 32) | low;
}

static TimeLineID
parse_timeline(const char *text)
{
	TimeLineID timeline = (TimeLineID) strtoul(text, NULL, 10);

	if (timeline == 0)
		pg_fatal("\"%s\" is not a timeline; give a number from 1", text);
	return timeline;
}

static void
for_each_segment(const char *directory, void (*act)(const char *name, TimeLineID timeline, XLogSegNo segment))
{
	DIR *dir = opendir(directory);
	struct dirent *entry;
	TimeLineID timeline;
	XLogSegNo segment;

	if (dir == NULL)
		pg_fatal("could not open directory \"%s\": %m", directory);
	while ((entry = readdir(dir)) != NULL)
	{
		if (!IsXLogFileName(entry->d_name))
			continue;
		XLogFromFileName(entry->d_name, &timeline, &segment, segment_size);
		act(entry->d_name, timeline, segment);
	}
	closedir(dir);
}

static void
link_kept(const char *name, const char *new_name)
{
	char from[MAXPGPATH];
	char to[MAXPGPATH];

	snprintf(from, sizeof from, "%s/%s", kept_dir, name);
	snprintf(to, sizeof to, "%s/%s", wal_dir, new_name);
	if (link(from, to) != 0 && errno != EEXIST)
		pg_fatal("could not link \"%s\": %m", to);
}

static TimeLineID fork_timeline;

static void
put_back(const char *name, TimeLineID timeline, XLogSegNo segment)
{
	if (timeline <= fork_timeline && segment >= first && segment <= last)
		link_kept(name, name);
}

/*
 * pg_rewind leaves the segments that it has read, those of abandoned timelines too.  Recovery would prefer them, and the
 * fork's segment would have two names (safety.md R27).
 */
static void
remove_abandoned(const char *name, TimeLineID timeline, XLogSegNo segment)
{
	char path[MAXPGPATH];

	(void) segment;
	snprintf(path, sizeof path, "%s/%s", wal_dir, name);
	if (timeline > fork_timeline && unlink(path) != 0)
		pg_fatal("could not remove \"%s\": %m", path);
}

/* A file that was recycled for a segment, and never written, has the pages of another one. */
static bool
was_written(const char *name, XLogSegNo segment)
{
	XLogPageHeaderData header;
	char path[MAXPGPATH];
	int fd;

	snprintf(path, sizeof path, "%s/%s", kept_dir, name);
	fd = open(path, O_RDONLY);
	if (fd < 0 || read(fd, &header, sizeof header) != (ssize_t) sizeof header)
		pg_fatal("could not read \"%s\": %m", path);
	close(fd);
	return header.xlp_pageaddr == segment * segment_size;
}

/* A later timeline's copy of the fork's segment is identical up to the fork. */
static void
put_copy_back(const char *name, TimeLineID timeline, XLogSegNo segment)
{
	char common_name[MAXFNAMELEN];

	if (timeline <= fork_timeline || segment != last || !was_written(name, segment))
		return;
	XLogFileName(common_name, fork_timeline, last, segment_size);
	link_kept(name, common_name);
}

static bool *present; /* indexed by segment number minus first */

static void
note_present(const char *name, TimeLineID timeline, XLogSegNo segment)
{
	(void) name;
	(void) timeline;
	if (segment >= first && segment <= last)
		present[segment - first] = true;
}

static void
require_all(void)
{
	present = pg_malloc0(last - first + 1);
	for_each_segment(wal_dir, note_present);
	for (XLogSegNo segment = first; segment <= last; segment++)
		if (!present[segment - first])
			pg_fatal("the WAL from %X/%X on is gone", LSN_FORMAT_ARGS(segment * segment_size));
}

static XLogRecPtr fork_lsn;

static void
cut(const char *name, TimeLineID timeline, XLogSegNo segment)
{
	char path[MAXPGPATH];
	int fd;

	(void) timeline;
	snprintf(path, sizeof path, "%s/%s", wal_dir, name);
	if (segment > last && unlink(path) != 0)
		pg_fatal("could not remove \"%s\": %m", path);
	if (segment != last)
		return;
	fd = open(path, O_RDWR);
	if (fd < 0 || ftruncate(fd, fork_lsn % segment_size) != 0 || ftruncate(fd, segment_size) != 0 || fsync(fd) != 0)
		pg_fatal("could not cut \"%s\": %m", path);
	close(fd);
}

static TimeLineID new_timeline;
static XLogSegNo next;

/* Rejects a segment whose page address happens to match its new name, because it would be read as valid WAL. */
static bool
is_recyclable(const char *path)
{
	XLogPageHeaderData header;
	struct stat st;
	int fd = open(path, O_RDONLY);
	bool ok = fd >= 0 && fstat(fd, &st) == 0 && st.st_size == segment_size && st.st_nlink == 1 &&
			  read(fd, &header, sizeof header) == (ssize_t) sizeof header && header.xlp_pageaddr != next * segment_size;

	if (fd >= 0)
		close(fd);
	return ok;
}

static void
recycle(const char *name, TimeLineID timeline, XLogSegNo segment)
{
	char from[MAXPGPATH];
	char to[MAXPGPATH];
	char new_name[MAXFNAMELEN];

	(void) timeline;
	(void) segment;
	snprintf(from, sizeof from, "%s/%s", kept_dir, name);
	if (!is_recyclable(from))
		return;
	XLogFileName(new_name, new_timeline, next, segment_size);
	snprintf(to, sizeof to, "%s/%s", wal_dir, new_name);
	if (rename(from, to) != 0)
		pg_fatal("could not rename \"%s\" to \"%s\": %m", from, to);
	next++;
}

int
main(int argc, char **argv)
{
	int directory;

	pg_logging_init(argv[0]);
	if (argc != 8)
		pg_fatal("usage: %s <kept segments> <pg_wal> <bytes of a segment> <first LSN> <LSN of the fork> <its timeline> "
				 "<new timeline>",
				 get_progname(argv[0]));
	kept_dir = argv[1];
	wal_dir = argv[2];
	segment_size = atoi(argv[3]);
	if (!IsValidWalSegSize(segment_size))
		pg_fatal("a segment cannot have %s bytes", argv[3]);
	fork_timeline = parse_timeline(argv[6]);
	new_timeline = parse_timeline(argv[7]);
	fork_lsn = parse_lsn(argv[5]);
	first = parse_lsn(argv[4]) / segment_size;
	last = fork_lsn / segment_size;
	if (first > last)
		pg_fatal("%s comes after the fork at %s", argv[4], argv[5]);

	for_each_segment(wal_dir, remove_abandoned);
	for_each_segment(kept_dir, put_back);
	for_each_segment(kept_dir, put_copy_back);
	require_all();
	for_each_segment(wal_dir, cut);
	next = last + 1;
	for_each_segment(kept_dir, recycle);
	directory = open(wal_dir, O_RDONLY);
	if (directory < 0 || fsync(directory) != 0)
		pg_fatal("could not write \"%s\": %m", wal_dir);
	return 0;
}
