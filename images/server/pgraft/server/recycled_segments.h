/*
 * recycled_segments.h
 *	  Moves recycled WAL segments to a new timeline.
 */
#ifndef PGRAFT_RECYCLED_SEGMENTS_H
#define PGRAFT_RECYCLED_SEGMENTS_H

#include "access/xlogdefs.h"

/*
 * Call before timeline is written from begin.  Renames the recycled segments after that point, which PostgreSQL would
 * not use under an older timeline's name.  In a promotion it would rename them itself before accepting writes, at two
 * fsyncs each, and bulk writes leave hundreds.  On a standby it would remove them and create as many new ones.
 */
extern void pgraft_recycled_segments_rename(XLogRecPtr begin, TimeLineID timeline);

#endif
