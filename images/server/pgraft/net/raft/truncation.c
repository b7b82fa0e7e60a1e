/*
 * truncation.c
 *	  See truncation.h.
 *
 * While the original exists, nothing was removed, so the truncation is undone.  The leader repeats it.  Otherwise it is
 * completed.  The promise was lowered to the new end before it began, which distinguishes its gap from a lost file.
 */
#include "net/raft/truncation.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "net/files.h"

/* A closed segment, which is named after its entries. */
typedef struct Segment
{
	uint64_t first;
	uint64_t last;
} Segment;

static bool
parse_name(const char *name, Segment *segment)
{
	int length = 0;

	return sscanf(name, "%16" SCNu64 "-%16" SCNu64 "%n", &segment->first, &segment->last, &length) == 2 &&
		   name[length] == '\0';
}

static int
is_segment(const struct dirent *file)
{
	Segment unused;

	return parse_name(file->d_name, &unused);
}

static Segment
segment_of(const struct dirent *file)
{
	Segment segment = {0};

	(void) parse_name(file->d_name, &segment);
	return segment;
}

static int
remove_segment(const char *directory, const struct dirent *file)
{
	char path[PATH_MAX];

	snprintf(path, sizeof path, "%s/%s", directory, file->d_name);
	return pgraft_remove_durably(path);
}

/* The numbers in the names have a fixed width, so `files` ascend by their first entry, then by their last. */
static int
repair(const char *directory, struct dirent *const *files, int n, uint64_t promised_last)
{
	int rc = 0;

	for (int i = 1; i < n && rc == 0; i++)
	{
		const Segment before = segment_of(files[i - 1]);
		const Segment segment = segment_of(files[i]);

		if (segment.first == before.first)
			rc = remove_segment(directory, files[i - 1]);
		else if (before.last == promised_last && segment.first > promised_last + 1)
			while (n > i && rc == 0)
				rc = remove_segment(directory, files[--n]);
	}
	return rc;
}

static int
remove_before(const char *directory, struct dirent *const *files, int n, uint64_t start)
{
	int rc = 0;

	for (int i = 0; i < n && rc == 0 && segment_of(files[i]).last < start; i++)
		rc = remove_segment(directory, files[i]);
	return rc;
}

static int
with_segments(const char *directory, int (*work)(const char *, struct dirent *const *, int, uint64_t), uint64_t index)
{
	struct dirent **files;
	const int n = scandir(directory, &files, is_segment, alphasort);
	int rc;

	if (n < 0)
		return errno;
	rc = work(directory, files, n, index);
	for (int i = 0; i < n; i++)
		free(files[i]);
	free(files);
	return rc;
}

int
pgraft_repair_truncation(const char *directory, uint64_t promised_last)
{
	return with_segments(directory, repair, promised_last);
}

int
pgraft_remove_segments_before(const char *directory, uint64_t start)
{
	return with_segments(directory, remove_before, start);
}
