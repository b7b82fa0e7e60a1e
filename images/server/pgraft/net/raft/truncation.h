/*
 * truncation.h
 *	  Repairs the files of a Raft log whose truncation was interrupted.  libraft would report them as damaged.
 *
 * libraft first writes a shorter copy of the segment that has the new end.  It then removes the original and all later
 * segments, oldest first.  A crash in between leaves two segments that overlap, or a gap.
 */
#ifndef PGRAFT_TRUNCATION_H
#define PGRAFT_TRUNCATION_H

#include <stdint.h>

/*
 * Call before libraft loads the directory.  promised_last is the log end in promises.h, or 0 if it is unknown.  Returns
 * 0 or an errno.
 */
extern int pgraft_repair_truncation(const char *directory, uint64_t promised_last);

/*
 * Call after libraft has loaded the directory, with the first index of its log.  A crash during the installation of a
 * snapshot leaves the segments that it replaces.  libraft ignores them at first, but once it has written further entries
 * it numbers those after them.  Returns 0 or an errno.
 */
extern int pgraft_remove_segments_before(const char *directory, uint64_t start);

#endif
