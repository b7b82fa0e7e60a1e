/*
 * timed_pause.c
 *	  See timed_pause.h.
 */
#include "core/timed_pause.h"

#include <stdio.h>
#include <string.h>

#include "core/text_parts.h"

#define LONGEST_PAUSE_SECONDS 3600

bool
pgraft_pause_parse(const char *text, int *seconds)
{
	uint64_t number;

	if (!pgraft_take_number(&text, 10, LONGEST_PAUSE_SECONDS, &number) || *text != '\0')
		return false;
	*seconds = (int) number;
	return true;
}

void
pgraft_pause_announcement(PgraftEntry *entry, int seconds)
{
	memset(entry, 0, sizeof *entry);
	entry->type = PGRAFT_ENTRY_EVENT;
	entry->u.event.type = PGRAFT_EVENT_CONFIG_CHANGED;
	(void) snprintf(entry->u.event.detail, sizeof entry->u.event.detail, PGRAFT_PAUSE_KEY " = %d", seconds);
}

/* The rest of a setting's event that begins with prefix; NULL for any other event. */
static const char *
setting_after(const PgraftEvent *event, const char *prefix)
{
	const size_t length = strlen(prefix);

	if (event->type != PGRAFT_EVENT_CONFIG_CHANGED || strncmp(event->detail, prefix, length) != 0)
		return NULL;
	return event->detail + length;
}

static const PgraftEvent *
find_announcement(const PgraftState *state, int *seconds)
{
	int i = state->n_events - 1;
	const char *limit;

	if (state->failover_enabled)
		return NULL;
	while (i > 0 && setting_after(&state->events[i], "failover_enabled = ") == NULL)
		i--;

	/* A leader may have died between the two entries.  The pause of a later term is then somebody else's. */
	if (i <= 0 || state->events[i - 1].term != state->events[i].term)
		return NULL;
	limit = setting_after(&state->events[i - 1], PGRAFT_PAUSE_KEY " = ");
	return limit != NULL && pgraft_pause_parse(limit, seconds) ? &state->events[i - 1] : NULL;
}

int
pgraft_pause_limit(const PgraftState *state)
{
	int seconds = 0;

	return find_announcement(state, &seconds) != NULL ? seconds : 0;
}

bool
pgraft_pause_is_over(PgraftPauseWatch *watch, const PgraftState *state, int32_t self, int64_t now_ms, int64_t wall_ms)
{
	int seconds = 0;
	const PgraftEvent *begun = find_announcement(state, &seconds);
	const int64_t limit_ms = (int64_t) seconds * 1000;

	if (begun == NULL)
		return false;
	if (watch->term != begun->term || watch->at_ms != begun->at_ms)
		*watch = (PgraftPauseWatch){.term = begun->term, .at_ms = begun->at_ms, .seen_ms = now_ms};

	/* A primary that fails at each start keeps getting leadership, with a new watch.  Its own clock has no skew. */
	if (begun->node_id == self && wall_ms - limit_ms >= begun->at_ms)
		return true;

	/* Only the newest events are kept, and without its announcement the pause would last for ever. */
	if (state->events + state->n_events - begun > PGRAFT_MAX_EVENTS / 2)
		return true;
	return now_ms - watch->seen_ms >= limit_ms;
}
