/*
 * segment_file.h
 *	  WAL segments that a server writes itself, because recovery needs them and no primary sends them (safety.md R24).
 */
#ifndef PGRAFT_SEGMENT_FILE_H
#define PGRAFT_SEGMENT_FILE_H

#include "access/xlogdefs.h"

/*
 * WAL receiver, before it streams timeline from position: copies the parent's WAL into the timeline's first segment.
 * Returns where to start, which is before position if part of the new timeline would be skipped.  ERROR if the segment
 * cannot be written.
 */
extern XLogRecPtr pgraft_segment_begin_timeline(TimeLineID timeline, XLogRecPtr position);

/*
 * For WAL that ends inside a record, where page, the first of the next segment, is missing.  Writes an empty page
 * there, so that recovery treats the record as incomplete instead of waiting for the rest.  Call only while no WAL
 * receiver runs.  ERROR if it cannot be written.
 */
extern void pgraft_segment_end_record(TimeLineID timeline, XLogRecPtr page);

/*
 * After the promotion to timeline: restores the parent's last segment under its original name, if a standby may ask for
 * it.  A failure to copy it is only logged.
 */
extern void pgraft_segment_keep_parent(TimeLineID timeline);

#endif
