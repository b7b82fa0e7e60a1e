/*
 * events.h
 *	  Events as users see them.
 */
#ifndef PGRAFT_EVENTS_H
#define PGRAFT_EVENTS_H

#include "core/types.h"

#define PGRAFT_EVENT_NAME_SIZE 32

/* PgraftEventType as text; "unknown_<n>" for one of a later version. */
extern void pgraft_event_name(int32_t type, char *name, size_t size);

/* The number of a type, the numbers of a time and a term, and their blanks, a detail and the newline. */
#define PGRAFT_EVENT_LINE_SIZE (PGRAFT_DETAIL_SIZE + 64)

/* The line without its newline.  false: it is none that was written; node_id is the caller's to set. */
extern bool pgraft_event_line_parse(const char *line, PgraftEvent *event);

/* With its newline; returns its length, 0 if it does not fit. */
extern size_t pgraft_event_line_format(const PgraftEvent *event, char *buf, size_t size);

#endif
