/*
 * position.c
 *	  See position.h.
 *
 * A history entry counts only if the WAL passes its fork.  A server saves the entry before it requests the first byte
 * of that timeline, so it may have the entry and none of the WAL.
 */
#include "core/position.h"

/* The state keeps only the newest promotions, so it cannot confirm an older term. */
static bool
may_be_forgotten(const PgraftState *state, uint64_t term)
{
	return state->n_promotions == PGRAFT_MAX_PROMOTIONS && term < state->promotions[0].term;
}

static bool
is_in_log(const PgraftState *state, const PgraftPromotion *entry)
{
	const PgraftPromotion *promotion = pgraft_state_promotion(state, entry->term);

	if (promotion == NULL)
		return entry->term != 0 && may_be_forgotten(state, entry->term);
	return promotion->node_id == entry->node_id && (promotion->timeline == 0 || promotion->timeline == entry->timeline);
}

bool
pgraft_report_position(const PgraftReport *report, const PgraftState *state, PgraftPosition *position)
{
	int i = report->n_entries;

	position->lsn = report->end_lsn;
	position->term = 0;
	while (i > 0)
	{
		const PgraftPromotion *entry = &report->entries[i - 1];

		if (entry->fork_lsn == 0)
			return false;
		if (position->lsn > entry->fork_lsn && is_in_log(state, entry))
		{
			position->term = entry->term;
			return true;
		}
		if (position->lsn > entry->fork_lsn)
			position->lsn = entry->fork_lsn;
		i--;
	}
	return report->n_entries < PGRAFT_REPORT_ENTRIES;
}

bool
pgraft_report_by_hand(const PgraftReport *report, const PgraftState *state)
{
	return report->n_entries > 0 && !is_in_log(state, &report->entries[report->n_entries - 1]);
}

int
pgraft_position_compare(PgraftPosition a, PgraftPosition b)
{
	if (a.term != b.term)
		return a.term < b.term ? -1 : 1;
	if (a.lsn != b.lsn)
		return a.lsn < b.lsn ? -1 : 1;
	return 0;
}

static bool
entries_agree(const PgraftPromotion *a, const PgraftPromotion *b)
{
	return a->term == b->term && a->timeline == b->timeline && a->parent == b->parent &&
		   (a->fork_lsn == b->fork_lsn || a->fork_lsn == 0 || b->fork_lsn == 0);
}

/* The length does not tell whether entries were dropped: a full history gets shorter when it loses unused ones. */
static bool
have_same_origin(const PgraftPromotion *history, int n_history, const PgraftPromotion *primary, int n_primary)
{
	return n_primary == 0 || primary[0].parent == (n_history > 0 ? history[0].parent : PGRAFT_FIRST_TIMELINE);
}

/*
 * Aligns the two histories at their first common term, and sets *i and *j to the indexes where they diverge.  Returns
 * false if one has dropped its oldest entries and they cannot be aligned.
 */
static bool
find_divergence(const PgraftPromotion *history, int n_history, const PgraftPromotion *primary, int n_primary, int *i,
				int *j)
{
	bool complete = n_history < PGRAFT_MAX_PROMOTIONS && n_primary < PGRAFT_MAX_PROMOTIONS &&
					have_same_origin(history, n_history, primary, n_primary);
	int a = 0;
	int b = 0;

	*i = *j = 0;
	if (n_history == 0 || complete)
	{
		while (*i < n_history && *j < n_primary && entries_agree(&history[*i], &primary[*j]))
		{
			(*i)++;
			(*j)++;
		}
		return complete;
	}
	while (a < n_history && b < n_primary && history[a].term != primary[b].term)
	{
		if (history[a].term < primary[b].term)
			a++;
		else
			b++;
	}

	/* Dropped entries explain an offset on one side only.  An offset on both sides is a fork. */
	if (a >= n_history || b >= n_primary || (a > 0 && b > 0))
		return false;
	while (a < n_history && b < n_primary && entries_agree(&history[a], &primary[b]))
	{
		a++;
		b++;
	}
	*i = a;
	*j = b;
	return true;
}

int
pgraft_entries_in_common(const PgraftPromotion *history, int n_history, const PgraftPromotion *primary, int n_primary)
{
	int i;
	int j;

	return find_divergence(history, n_history, primary, n_primary, &i, &j) ? i : -1;
}

PgraftFit
pgraft_history_fit(const PgraftPromotion *history, int n_history, uint64_t end_lsn, const PgraftPromotion *primary,
				   int n_primary)
{
	int i;
	int j;

	if (!find_divergence(history, n_history, primary, n_primary, &i, &j))
		return PGRAFT_FIT_CLONE;
	if (i < n_history)
		return PGRAFT_FIT_REWIND;
	if (j >= n_primary)
		return PGRAFT_FIT_FOLLOW;
	if (n_history > 0 && primary[j].parent != history[n_history - 1].timeline)
		return PGRAFT_FIT_CLONE;
	return primary[j].fork_lsn != 0 && end_lsn <= primary[j].fork_lsn ? PGRAFT_FIT_FOLLOW : PGRAFT_FIT_REWIND;
}

int
pgraft_entries_in_use(const PgraftPromotion *history, int n_history, uint64_t end_lsn)
{
	int n = n_history;

	while (n > 0 && history[n - 1].fork_lsn >= end_lsn)
		n--;
	return n;
}
