/*
 * events.c
 *	  See events.h.  Also appends events to the replicated state.
 */
#include "core/events.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/state_parts.h"
#include "core/text_parts.h"

static const char *const names[] = {
	[PGRAFT_EVENT_LEADER_ELECTED] = "leader_elected",
	[PGRAFT_EVENT_PROMOTION_STARTED] = "promotion_started",
	[PGRAFT_EVENT_PROMOTED] = "promoted",
	[PGRAFT_EVENT_MEMBER_CHANGED] = "member_changed",
	[PGRAFT_EVENT_CONFIG_CHANGED] = "config_changed",
	[PGRAFT_EVENT_MEMBER_ADDED] = "member_added",
	[PGRAFT_EVENT_MEMBER_REMOVED] = "member_removed",
	[PGRAFT_EVENT_TRANSFER] = "leadership_transfer",
	[PGRAFT_EVENT_RECOVERED] = "recovered",
	[PGRAFT_EVENT_STEPPED_DOWN] = "stepped_down",
	[PGRAFT_EVENT_FENCED] = "fenced",
	[PGRAFT_EVENT_MAJORITY_LOST] = "majority_lost",
	[PGRAFT_EVENT_WORKER_STARTED] = "worker_started",
	[PGRAFT_EVENT_GAVE_UP] = "gave_up",
};

void
pgraft_event_name(int32_t type, char *name, size_t size)
{
	if (type > 0 && (size_t) type < sizeof(names) / sizeof(names[0]))
		(void) snprintf(name, size, "%s", names[type]);
	else
		(void) snprintf(name, size, "unknown_%" PRId32, type);
}

void
pgraft_copy_text(char *field, size_t size, const char *text)
{
	size_t length = strlen(text);

	if (length >= size)
	{
		length = size - 1;
		while (length > 0 && ((unsigned char) text[length] & 0xc0) == 0x80)
			length--;
	}
	memset(field, 0, size);
	memcpy(field, text, length);
}

void
pgraft_add_event(PgraftState *state, const PgraftEntry *entry, PgraftEventType type, const char *detail)
{
	PgraftEvent *event;

	if (state->n_events == PGRAFT_MAX_EVENTS)
	{
		state->n_events--;
		memmove(state->events, state->events + 1, (size_t) state->n_events * sizeof(PgraftEvent));
	}
	event = &state->events[state->n_events++];
	memset(event, 0, sizeof(*event));
	event->at_ms = entry->at_ms;
	event->term = entry->term;
	event->node_id = entry->node_id;
	event->type = (int32_t) type;
	pgraft_copy_text(event->detail, sizeof(event->detail), detail);
}

bool
pgraft_event_line_parse(const char *line, PgraftEvent *event)
{
	uint64_t at_ms, type;

	memset(event, 0, sizeof(*event));
	if (!pgraft_take_number(&line, 10, INT64_MAX, &at_ms) || !pgraft_take_char(&line, ' ') ||
		!pgraft_take_number(&line, 10, UINT64_MAX, &event->term) || !pgraft_take_char(&line, ' ') ||
		!pgraft_take_number(&line, 10, INT32_MAX, &type) || !pgraft_take_char(&line, ' '))
		return false;
	if (type == 0 || strlen(line) >= sizeof(event->detail) || strchr(line, '\n') != NULL)
		return false;
	event->at_ms = (int64_t) at_ms;
	event->type = (int32_t) type;
	strcpy(event->detail, line);
	return true;
}

size_t
pgraft_event_line_format(const PgraftEvent *event, char *buf, size_t size)
{
	int length = snprintf(buf, size, "%" PRId64 " %" PRIu64 " %" PRId32 " %s\n", event->at_ms, event->term, event->type,
						  event->detail);

	return length < 0 || (size_t) length >= size ? 0 : (size_t) length;
}
