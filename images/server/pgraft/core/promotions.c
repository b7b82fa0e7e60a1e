/*
 * promotions.c
 *	  Applies promotion intents and records to the replicated state (safety.md R1).
 */
#include "core/state_machine.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/state_parts.h"

bool
pgraft_apply_intent(PgraftState *state, const PgraftEntry *entry)
{
	PgraftPromotion *promotion;
	char detail[PGRAFT_DETAIL_SIZE];

	if (entry->node_id <= 0 || entry->term == 0)
		return false;
	if (state->n_promotions > 0 && entry->term <= state->promotions[state->n_promotions - 1].term)
		return false;
	if (state->n_promotions == PGRAFT_MAX_PROMOTIONS)
	{
		state->n_promotions--;
		memmove(state->promotions, state->promotions + 1, (size_t) state->n_promotions * sizeof(PgraftPromotion));
	}
	promotion = &state->promotions[state->n_promotions++];
	memset(promotion, 0, sizeof(*promotion));
	promotion->term = entry->term;
	promotion->node_id = entry->node_id;
	(void) snprintf(detail, sizeof(detail), "node %" PRId32 " is going to promote for term %" PRIu64, entry->node_id,
					entry->term);
	pgraft_add_event(state, entry, PGRAFT_EVENT_PROMOTION_STARTED, detail);
	return true;
}

/* Returns the index of the promotion of term, or -1. */
static int
promotion_index(const PgraftState *state, uint64_t term)
{
	int i = state->n_promotions - 1;

	while (i >= 0 && state->promotions[i].term != term)
		i--;
	return i;
}

/* In a valid history, terms and timelines ascend, and each timeline forks from an older one. */
static bool
history_valid(const PgraftPromotion *entries, int n)
{
	for (int i = 0; i < n; i++)
	{
		if (entries[i].term == 0 || entries[i].node_id <= 0)
			return false;
		if (entries[i].parent == 0 || entries[i].parent >= entries[i].timeline)
			return false;
		if (i > 0 && (entries[i].term <= entries[i - 1].term || entries[i].timeline <= entries[i - 1].timeline))
			return false;
	}
	return true;
}

/* Completes an intent from its history entry.  A record never changes. */
static void
promotion_fill_in(PgraftPromotion *promotion, const PgraftPromotion *entry)
{
	if (promotion->timeline != 0 || promotion->node_id != entry->node_id)
		return;
	promotion->timeline = entry->timeline;
	promotion->parent = entry->parent;
	promotion->fork_lsn = entry->fork_lsn;
}

static void
set_history(PgraftState *state, const PgraftPromotion *entries, int n)
{
	state->n_history = n;
	memset(state->history, 0, sizeof(state->history));
	memcpy(state->history, entries, (size_t) n * sizeof(PgraftPromotion));
}

bool
pgraft_apply_record(PgraftState *state, const PgraftEntry *entry)
{
	int n = entry->u.record.n_entries;
	const PgraftPromotion *entries = entry->u.record.entries;
	const PgraftPromotion *newest = pgraft_state_last_record(state);
	const PgraftPromotion *intent = pgraft_state_promotion(state, entry->term);
	char detail[PGRAFT_DETAIL_SIZE];

	if (intent == NULL || intent->node_id != entry->node_id)
		return false;
	if (newest != NULL && entry->term <= newest->term)
		return false;
	if (n < 1 || n > PGRAFT_MAX_PROMOTIONS || entries[n - 1].term != entry->term ||
		entries[n - 1].node_id != entry->node_id || !history_valid(entries, n))
		return false;
	for (int i = 0; i < n; i++)
	{
		int known = promotion_index(state, entries[i].term);

		if (known >= 0)
			promotion_fill_in(&state->promotions[known], &entries[i]);
	}
	set_history(state, entries, n);
	state->candidate = 0;
	pgraft_preference_promoted(&state->preference, newest == NULL ? 0 : newest->node_id, entry);
	(void) snprintf(detail, sizeof(detail),
					"node %" PRId32 " is the primary on timeline %" PRIu32 ", which leaves timeline %" PRIu32
					" at %" PRIX32 "/%" PRIX32,
					entry->node_id, entries[n - 1].timeline, entries[n - 1].parent,
					(uint32_t) (entries[n - 1].fork_lsn >> 32), (uint32_t) entries[n - 1].fork_lsn);
	pgraft_add_event(state, entry, PGRAFT_EVENT_PROMOTED, detail);
	return true;
}

/* The old group's log is lost, so this server's history becomes the basis for later positions and histories. */
bool
pgraft_apply_recovered(PgraftState *state, const PgraftEntry *entry)
{
	int n = entry->u.record.n_entries;
	const PgraftPromotion *entries = entry->u.record.entries;
	char detail[PGRAFT_DETAIL_SIZE];

	if (entry->node_id <= 0 || state->n_promotions > 0 || state->n_history > 0)
		return false;
	if (n < 0 || n > PGRAFT_MAX_PROMOTIONS || !history_valid(entries, n))
		return false;
	state->n_promotions = n;
	memcpy(state->promotions, entries, (size_t) n * sizeof(PgraftPromotion));
	set_history(state, entries, n);
	(void) snprintf(detail, sizeof(detail), "node %" PRId32 " has formed a new group from its own data",
					entry->node_id);
	pgraft_add_event(state, entry, PGRAFT_EVENT_RECOVERED, detail);
	return true;
}

/* Intents without a record may have displaced it from the promotions.  The history always ends with it. */
const PgraftPromotion *
pgraft_state_last_record(const PgraftState *state)
{
	for (int i = state->n_promotions - 1; i >= 0; i--)
		if (state->promotions[i].timeline != 0)
			return &state->promotions[i];
	return state->n_history > 0 ? &state->history[state->n_history - 1] : NULL;
}

const PgraftPromotion *
pgraft_state_pending_intent(const PgraftState *state)
{
	const PgraftPromotion *newest;

	if (state->n_promotions == 0)
		return NULL;
	newest = &state->promotions[state->n_promotions - 1];
	return newest->timeline == 0 ? newest : NULL;
}

const PgraftPromotion *
pgraft_state_promotion(const PgraftState *state, uint64_t term)
{
	int i = promotion_index(state, term);

	return i >= 0 ? &state->promotions[i] : NULL;
}
