/*
 * first_timeline.h
 *	  Data of a backup that becomes the first data of another cluster.
 */
#ifndef PGRAFT_FIRST_TIMELINE_H
#define PGRAFT_FIRST_TIMELINE_H

/*
 * Puts a restored backup on timeline 1, as initdb does, because no promotion of the new cluster led to any other
 * timeline (safety.md R17).  PostgreSQL must be shut down, and pg_resetwal must create new WAL before the next start.
 */
extern void pgraft_begin_first_timeline(const char *directory);

#endif
