/*
 * mark_file.h
 *	  Keeps the marks of core/marks.h on disk, and advances this server's own once a second (safety.md R39).
 *
 * Owns: the file `marks` of formation.h.
 * Called by: group.c, once the group has an id; net/peers/recall.c.
 *
 * A thread of libuv writes the file, so a slow disk does not delay Raft.  While writes fail, the mark stands still.
 * The file is overwritten in place.  A torn or missing one begins a new series, of which no peer can claim anything.
 */
#ifndef PGRAFT_MARK_FILE_H
#define PGRAFT_MARK_FILE_H

#include <uv.h>

#include "core/marks.h"

/* Reads the file and begins a run.  Later calls do nothing.  The caller keeps `path`. */
extern void pgraft_mark_file_begin(uv_loop_t *loop, const char *path, const char *group_id);

/* The count of the newest run is durable.  NULL before pgraft_mark_file_begin(). */
extern const PgraftMarks *pgraft_mark_file_marks(void);

/* Remembers a peer's mark.  It is stored with the next write. */
extern void pgraft_mark_file_remember(int32_t node_id, const PgraftMark *mark);

/* How long a sync takes: the shorter of the last two that ended, so neither one slow write nor a hung disk counts. */
extern unsigned pgraft_mark_file_sync_ms(void);

#endif
