/*
 * events.h
 *	  The names of events, and the format of <pgraft.data_dir>/events.
 *
 * That file queues events that are not in the Raft log yet, one per line: "<Unix time in ms> <term> <type> <detail>".
 */
#ifndef PGRAFT_EVENTS_H
#define PGRAFT_EVENTS_H

#include "core/types.h"

#define PGRAFT_EVENT_NAME_SIZE 32

/* Writes the name of a PgraftEventType, or "unknown_<n>" for a type of a later version. */
extern void pgraft_event_name(int32_t type, char *name, size_t size);

/* Enough for three numbers, the spaces, the detail and the newline. */
#define PGRAFT_EVENT_LINE_SIZE (PGRAFT_DETAIL_SIZE + 64)

/* Parses a line without its newline.  Returns false if it is malformed.  The caller sets node_id. */
extern bool pgraft_event_line_parse(const char *line, PgraftEvent *event);

/* Formats a line with its newline.  Returns the length, or 0 if it does not fit. */
extern size_t pgraft_event_line_format(const PgraftEvent *event, char *buf, size_t size);

#endif
