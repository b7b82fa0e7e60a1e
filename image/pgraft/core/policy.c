/*
 * policy.c
 *	  Who may stand, who promotes, whom to follow, when to stop, who may rejoin.
 *
 * When something is unknown the answer is the one that writes and overwrites nothing: wait, "ahead".
 */
#include "core/policy.h"

#define FIRST_NODE 1 /* promotes first, so that the documented example holds */

/* For a leader that gets no further; doubled so many times at most. */
#define PATIENCE_MS	   3000
#define MOST_DOUBLINGS 4

static PgraftDecision
decision(PgraftAction action, int32_t node_id, uint64_t term)
{
	return (PgraftDecision){.action = action, .node_id = node_id, .term = term};
}

static const PgraftPromotion *
newest_promotion(const PgraftState *state)
{
	return state->n_promotions > 0 ? &state->promotions[state->n_promotions - 1] : NULL;
}

static const PgraftVoter *
find_voter(const PgraftView *view, int32_t node_id)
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

/* Is a not ahead of b?  What cannot be told counts as ahead. */
static bool
is_not_ahead(const PgraftView *view, const PgraftVoter *a, const PgraftVoter *b)
{
	PgraftPosition position_a;
	PgraftPosition position_b;

	return pgraft_report_position(&a->report, view->state, &position_a) &&
		   pgraft_report_position(&b->report, view->state, &position_b) &&
		   pgraft_position_compare(position_a, position_b) <= 0;
}

/* R3, R1: what is left of wiped data is no data, and nobody could follow one who was promoted by hand. */
static bool
is_promotable(const PgraftView *view, const PgraftVoter *voter)
{
	return has_reported(view, voter) && !voter->report.incomplete &&
		   !pgraft_report_by_hand(&voter->report, view->state);
}

/* R6: a majority that includes candidate has reported, and none of them is ahead of it. */
static bool
may_be_promoted(const PgraftView *view, const PgraftVoter *candidate)
{
	int count = 0;

	if (!is_promotable(view, candidate))
		return false;
	for (int i = 0; i < view->n_voters; i++)
		if (has_reported(view, &view->voters[i]) && is_not_ahead(view, &view->voters[i], candidate))
			count++;
	return count > view->n_voters / 2;
}

/* The reachable server that a leader who must not promote hands over to: the one that is ahead of it, or that can be promoted at all; 0: none. */
static int32_t
better_candidate(const PgraftView *view, const PgraftVoter *self)
{
	const PgraftVoter *best = NULL;

	for (int i = 0; i < view->n_voters; i++)
	{
		const PgraftVoter *voter = &view->voters[i];

		if (voter->node_id == view->self || !voter->reachable || !is_promotable(view, voter))
			continue;
		if (is_promotable(view, self) && is_not_ahead(view, voter, self))
			continue;
		if (best == NULL || !is_not_ahead(view, voter, best))
			best = voter;
	}
	return best == NULL ? 0 : best->node_id;
}

/* Not in recovery: promoted in this run, or by hand. */
static PgraftDecision
decide_promoted(const PgraftView *view)
{
	const PgraftPromotion *mine = pgraft_state_promotion(view->state, view->promoting_term);

	if (view->promoting_term == 0)
		return decision(PGRAFT_DISCARD, view->self, 0);
	if (!view->leader || view->current_term != view->promoting_term || view->lease_lost)
		return decision(PGRAFT_FENCE, view->self, view->current_term);
	if (mine == NULL || mine->node_id != view->self)
		return decision(PGRAFT_FENCE, view->self, view->current_term);
	return decision(mine->timeline == 0 ? PGRAFT_COMMIT_RECORD : PGRAFT_SERVE, view->self, mine->term);
}

/*
 * R18: while failover is paused only the server of the last promotion may promote, or the one that leadership was asked to go to: both, since
 * the transfer may have come to nothing.  Of the two the leader prefers itself.
 */
static int32_t
only_candidate(const PgraftView *view)
{
	const PgraftPromotion *last = pgraft_state_last_record(view->state);
	const PgraftVoter *asked = find_voter(view, view->state->candidate);

	if (last == NULL)
		return find_voter(view, FIRST_NODE) != NULL ? FIRST_NODE : view->self;
	if (view->state->failover_enabled || last->node_id == view->self)
		return view->self;
	if (asked != NULL && (asked->reachable || asked->node_id == view->self))
		return asked->node_id;
	return last->node_id;
}

/* Leads, its barrier is applied, and it is frozen for its own term. */
static PgraftDecision
decide_leader(const PgraftView *view)
{
	const PgraftVoter *self = find_voter(view, view->self);
	const PgraftPromotion *newest = newest_promotion(view->state);
	int32_t candidate = only_candidate(view);
	int32_t other;

	if (newest != NULL && newest->term >= view->current_term)
	{
		/* A term is good for one promotion: with its record committed, or as another's, it cannot be used again. */
		if (newest->term == view->current_term && newest->node_id == view->self && newest->timeline == 0)
			return decision(PGRAFT_PROMOTE, view->self, view->current_term);
		return decision(PGRAFT_WAIT, 0, 0);
	}
	if (self == NULL)
		return decision(PGRAFT_WAIT, 0, 0);
	if (candidate != view->self)
	{
		const PgraftVoter *voter = find_voter(view, candidate);

		return voter != NULL && voter->reachable ? decision(PGRAFT_TRANSFER, candidate, view->current_term)
												 : decision(PGRAFT_WAIT, 0, 0);
	}
	if (may_be_promoted(view, self))
		return decision(PGRAFT_COMMIT_INTENT, view->self, view->current_term);
	other = better_candidate(view, self);
	return other != 0 ? decision(PGRAFT_TRANSFER, other, view->current_term) : decision(PGRAFT_WAIT, 0, 0);
}

/* R7: only the leader of the newest term, and only once the record of its promotion in that term is committed. */
static PgraftDecision
decide_standby(const PgraftView *view)
{
	const PgraftPromotion *last = pgraft_state_last_record(view->state);
	const PgraftPromotion *intent = pgraft_state_pending_intent(view->state);

	if (intent != NULL && intent->term == view->current_term && intent->node_id != view->self)
		return decision(PGRAFT_EXPECT, intent->node_id, intent->term);
	if (last == NULL || last->term != view->current_term || last->node_id == view->self)
		return decision(PGRAFT_WAIT, 0, 0);
	if (view->following_term == last->term || view->fit == PGRAFT_FIT_FOLLOW)
		return decision(PGRAFT_FOLLOW, last->node_id, last->term);
	return decision(PGRAFT_REJOIN, last->node_id, last->term);
}

static bool
was_given_up(const PgraftState *state, uint64_t term)
{
	for (int i = 0; i < state->n_events; i++)
		if (state->events[i].type == PGRAFT_EVENT_GAVE_UP && state->events[i].term == term)
			return true;
	return false;
}

/*
 * What keeps one server from accepting commits may keep all of them, and each attempt ends a server's sessions.  So the patience doubles with each
 * promotion since the last that came to something: one without a record, or given up after it.
 */
static int64_t
patience(const PgraftView *view)
{
	const PgraftState *state = view->state;
	int failed = 0;

	for (int i = state->n_promotions - 1; i >= 0 && failed < MOST_DOUBLINGS; i--)
	{
		const PgraftPromotion *promotion = &state->promotions[i];

		if (promotion->term >= view->current_term)
			continue;
		if (promotion->timeline != 0 && !was_given_up(state, promotion->term))
			break;
		failed++;
	}
	return (int64_t) PATIENCE_MS << failed;
}

/* Is a the better one to lead next?  One with whole data, then the one with more of it. */
static bool
is_better(const PgraftView *view, const PgraftVoter *a, const PgraftVoter *b)
{
	if (is_promotable(view, a) != is_promotable(view, b))
		return is_promotable(view, a);
	return !is_not_ahead(view, a, b);
}

/*
 * The reachable server that is to lead instead; 0: there is none.  Whether it can be promoted is seen then: the one that gives up is started
 * again, which ends what held it up, and reports as any other.
 */
static int32_t
replacement(const PgraftView *view)
{
	const PgraftVoter *best = NULL;

	for (int i = 0; i < view->n_voters; i++)
	{
		const PgraftVoter *voter = &view->voters[i];

		if (voter->node_id == view->self || !voter->reachable || !has_reported(view, voter))
			continue;
		if (best == NULL || is_better(view, voter, best))
			best = voter;
	}
	return best == NULL ? 0 : best->node_id;
}

/* Is what is due this server's own to do?  A leader that waits for the reports of others would wait as long anywhere else. */
static bool
is_up_to_self(PgraftAction due)
{
	switch (due)
	{
		case PGRAFT_FREEZE:
		case PGRAFT_COMMIT_INTENT:
		case PGRAFT_PROMOTE:
		case PGRAFT_AWAIT_PROMOTION:
		case PGRAFT_COMMIT_RECORD:
		case PGRAFT_SERVE:
			return true;
		default:
			return false;
	}
}

/*
 * R25: an elected server that gets no further makes room for another, whatever the cause.  Its lease keeps everybody else from being elected, so
 * otherwise nobody could write for as long as the cause lasts.  Not before the first promotion, which is node 1's, nor while failover is
 * paused.
 */
static PgraftDecision
make_room_if_stalled(const PgraftView *view, PgraftDecision due)
{
	int32_t other;

	if (!view->leader || !is_up_to_self(due.action) || !view->state->failover_enabled ||
		pgraft_state_last_record(view->state) == NULL || view->stalled_ms < patience(view))
		return due;
	other = replacement(view);
	return other != 0 ? decision(PGRAFT_GIVE_UP, other, view->current_term) : due;
}

static PgraftDecision
decide_due(const PgraftView *view)
{
	if (!view->in_recovery)
		return decide_promoted(view);

	/* S2: nothing is known of newer terms, and nothing is told to anybody, so streaming on does no harm, unless it was removed. */
	if (!view->raft_known)
		return decision(view->member ? PGRAFT_STAY : PGRAFT_WAIT, 0, 0);
	if (view->current_term == 0)
		return decision(PGRAFT_STAY, 0, 0);

	/* A promotion that was asked for cannot be called back: the postmaster has the signal. */
	if (view->promoting_term != 0)
		return view->leader && view->current_term == view->promoting_term
				   ? decision(PGRAFT_AWAIT_PROMOTION, view->self, view->promoting_term)
				   : decision(PGRAFT_FENCE, view->self, view->current_term);
	if (view->frozen_term < view->current_term)
		return decision(PGRAFT_FREEZE, view->self, view->current_term);
	if (!view->leader)
		return decide_standby(view);

	/* S1: before the barrier a new leader does not know what its predecessors committed. */
	return view->barrier_applied ? decide_leader(view) : decision(PGRAFT_WAIT, 0, 0);
}

PgraftDecision
pgraft_decide(const PgraftView *view)
{
	PgraftDecision due = decide_due(view);

	return view->stalled_ms < PATIENCE_MS ? due : make_room_if_stalled(view, due);
}

/* Whose data is to be made anew; incomplete: it is, or it has been before, so that nothing whole is left to be given up.  0: nobody's. */
static int32_t
wanting(const PgraftVoter *servers, int n, bool incomplete, int32_t self)
{
	for (int i = 0; i < n; i++)
		if (servers[i].node_id != self && servers[i].reachable && servers[i].report.wants_rejoin &&
			servers[i].report.incomplete == incomplete)
			return servers[i].node_id;
	return 0;
}

static bool
is_about_to_stop(const PgraftVoter *servers, int n, int32_t node_id)
{
	for (int i = 0; i < n; i++)
		if (servers[i].node_id == node_id)
			return servers[i].reachable && servers[i].report.wants_rejoin && !servers[i].report.incomplete;
	return false;
}

/* Do those with whole data suffice to confirm commits? */
static bool
can_confirm(const PgraftVoter *voters, int n)
{
	int whole = 0;

	for (int i = 0; i < n; i++)
		whole += voters[i].reachable && !voters[i].report.wants_rejoin && !voters[i].report.incomplete;
	return whole > n / 2;
}

int32_t
pgraft_grant_rejoin(const PgraftVoter *voters, int n_voters, const PgraftVoter *learners, int n_learners, int32_t self,
					int32_t current, bool lasts)
{
	int32_t next;

	if (current != 0 &&
		(is_about_to_stop(voters, n_voters, current) || is_about_to_stop(learners, n_learners, current)))
		return current;
	next = wanting(learners, n_learners, false, self);
	if (next == 0 && (!lasts || can_confirm(voters, n_voters)))
		next = wanting(voters, n_voters, true, self);
	if (next == 0)
		next = wanting(voters, n_voters, false, self);
	if (next == 0)
		next = wanting(voters, n_voters, true, self);
	return next != 0 ? next : wanting(learners, n_learners, true, self);
}

bool
pgraft_may_campaign(const PgraftState *state, int32_t self)
{
	return pgraft_state_last_record(state) != NULL || self == FIRST_NODE;
}

int64_t
pgraft_stall_update(PgraftStall *stall, uint64_t term, int32_t step, uint64_t position, int64_t now_ms)
{
	if (term == 0 || stall->term != term || stall->step != step || stall->position != position)
		*stall = (PgraftStall){.term = term, .step = step, .position = position, .since_ms = now_ms};
	return now_ms - stall->since_ms;
}
