/*
 * candidate.c
 *	  See candidate.h.
 */
#include "core/candidate.h"

const PgraftVoter *
pgraft_find_voter(const PgraftView *view, int32_t node_id)
{
	for (int i = 0; i < view->n_voters; i++)
		if (view->voters[i].node_id == node_id)
			return &view->voters[i];
	return NULL;
}

static bool
has_reported(const PgraftView *view, const PgraftVoter *voter)
{
	return voter->report.term == view->current_term;
}

/* Is a not ahead of b?  An unknown position counts as ahead. */
static bool
is_not_ahead(const PgraftView *view, const PgraftVoter *a, const PgraftVoter *b)
{
	PgraftPosition position_a;
	PgraftPosition position_b;

	return pgraft_report_position(&a->report, view->state, &position_a) &&
		   pgraft_report_position(&b->report, view->state, &position_b) &&
		   pgraft_position_compare(position_a, position_b) <= 0;
}

/* Excludes incomplete data (R3), and a server promoted by hand, which no standby could follow (R1). */
static bool
is_promotable(const PgraftView *view, const PgraftVoter *voter)
{
	return has_reported(view, voter) && !voter->report.incomplete &&
		   !pgraft_report_by_hand(&voter->report, view->state);
}

bool
pgraft_may_be_promoted(const PgraftView *view, const PgraftVoter *candidate)
{
	int count = 0;

	if (!is_promotable(view, candidate))
		return false;
	for (int i = 0; i < view->n_voters; i++)
		if (has_reported(view, &view->voters[i]) && is_not_ahead(view, &view->voters[i], candidate))
			count++;
	return count > view->n_voters / 2;
}

/*
 * A hung server would only give leadership up again.  One that this server cannot send to may still be
 * heard, but a transfer never arrives.
 */
static bool
can_lead(const PgraftView *view, const PgraftVoter *voter)
{
	return voter->node_id != view->self && voter->reachable && has_reported(view, voter) &&
		   !view->picture->rows[voter->node_id].hung &&
		   pgraft_reach_talks(view->picture, view->self, voter->node_id) != PGRAFT_REACH_NO;
}

bool
pgraft_is_as_good(const PgraftView *view, const PgraftVoter *voter, const PgraftVoter *self)
{
	return can_lead(view, voter) && is_promotable(view, voter) && is_not_ahead(view, self, voter);
}

/* Is a the better next leader?  Promotable data ranks first, then the prospect, then the position. */
static bool
is_better(const PgraftView *view, const PgraftProspects *prospects, const PgraftVoter *a, const PgraftVoter *b)
{
	if (is_promotable(view, a) != is_promotable(view, b))
		return is_promotable(view, a);
	if (prospects->of[a->node_id] != prospects->of[b->node_id])
		return prospects->of[a->node_id] > prospects->of[b->node_id];
	return !is_not_ahead(view, a, b);
}

/* The best promotable voter whose prospect is `least` or better.  With only_ahead, it must be ahead of this server. */
static int32_t
best_promotable(const PgraftView *view, const PgraftProspects *prospects, PgraftProspect least, bool only_ahead)
{
	const PgraftVoter *self = pgraft_find_voter(view, view->self);
	const PgraftVoter *best = NULL;

	for (int i = 0; i < view->n_voters; i++)
	{
		const PgraftVoter *voter = &view->voters[i];

		if (!can_lead(view, voter) || !is_promotable(view, voter) || prospects->of[voter->node_id] < least)
			continue;
		if (only_ahead && is_promotable(view, self) && is_not_ahead(view, voter, self))
			continue;
		if (best == NULL || is_better(view, prospects, voter, best))
			best = voter;
	}
	return best == NULL ? 0 : best->node_id;
}

int32_t
pgraft_candidate_ahead(const PgraftView *view, const PgraftProspects *prospects)
{
	return best_promotable(view, prospects, PGRAFT_PROSPECT_NO_COMMIT, true);
}

int32_t
pgraft_candidate_connected(const PgraftView *view, const PgraftProspects *prospects)
{
	return best_promotable(view, prospects, PGRAFT_PROSPECT_CONNECTED,
						   prospects->of[view->self] == PGRAFT_PROSPECT_CONNECTED);
}

bool
pgraft_awaits_connected(const PgraftView *view, const PgraftProspects *prospects)
{
	for (int i = 0; i < view->n_voters; i++)
		if (prospects->of[view->voters[i].node_id] == PGRAFT_PROSPECT_CONNECTED && view->voters[i].reachable &&
			!has_reported(view, &view->voters[i]))
			return true;
	return false;
}

int32_t
pgraft_candidate_after_stall(const PgraftView *view)
{
	const PgraftProspects prospects = pgraft_prospects(view, 0);
	const PgraftVoter *best = NULL;

	for (int i = 0; i < view->n_voters; i++)
		if (can_lead(view, &view->voters[i]) && (best == NULL || is_better(view, &prospects, &view->voters[i], best)))
			best = &view->voters[i];
	return best == NULL ? 0 : best->node_id;
}

static uint64_t
last_promotion_term(const PgraftState *state, int32_t node_id)
{
	for (int i = state->n_promotions - 1; i >= 0; i--)
		if (state->promotions[i].node_id == node_id)
			return state->promotions[i].term;
	return 0;
}

/* The picture does not show every fault, so among equals each one is tried: the least recently promoted is next. */
static bool
is_next(const PgraftView *view, const PgraftProspects *prospects, int32_t a, int32_t b)
{
	if (prospects->of[a] != prospects->of[b])
		return prospects->of[a] > prospects->of[b];
	return last_promotion_term(view->state, a) < last_promotion_term(view->state, b);
}

int32_t
pgraft_candidate_to_take_over(const PgraftView *view)
{
	const PgraftProspects prospects = pgraft_prospects(view, view->self);
	int32_t next = 0;
	int sound = 0;

	for (int i = 0; i < view->n_voters; i++)
	{
		const PgraftVoter *voter = &view->voters[i];

		if (!can_lead(view, voter) || !pgraft_seems_sound(view, voter))
			continue;
		sound++;
		if (next == 0 || is_next(view, &prospects, voter->node_id, next))
			next = voter->node_id;
	}

	/* Where the picture does not tell, the standbys that this server reaches must be a majority. */
	if (prospects.of[next] == PGRAFT_PROSPECT_UNKNOWN)
		return sound > view->n_voters / 2 ? next : 0;
	return prospects.of[next] > PGRAFT_PROSPECT_UNKNOWN ? next : 0;
}

int32_t
pgraft_candidate_after_hang(const PgraftView *view, bool can_restart)
{
	const PgraftPromotion *last = pgraft_state_last_record(view->state);
	const bool paused = !view->state->failover_enabled;
	const int32_t independent = paused ? 0 : pgraft_candidate_to_take_over(view);

	if (independent != 0)
		return independent;
	for (int i = 0; i < view->n_voters; i++)
	{
		const PgraftVoter *voter = &view->voters[i];
		const bool is_allowed = paused ? last != NULL && last->node_id == voter->node_id : can_restart;

		if (is_allowed && can_lead(view, voter) && pgraft_seems_sound(view, voter))
			return voter->node_id;
	}
	return 0;
}
