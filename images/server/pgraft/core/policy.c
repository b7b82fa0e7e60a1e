/*
 * policy.c
 *	  See policy.h.
 *
 * Missing information leads to the choice that writes and overwrites nothing: wait, or assume that the other server is
 * ahead.
 */
#include "core/policy.h"

/* The time after which a stalled leader gives up, and how often failures of any kind may double it. */
#define STALL_TIMEOUT_MS 3000
#define MAX_DOUBLINGS	 4

/* Centuries: this only keeps the shift defined. */
#define MAX_SHIFT 32

/*
 * How long a primary waits for a confirmation.  Its first one may take longer, because a standby connects only after it
 * has replayed its own WAL.  The last applies once every voter has failed as the primary.
 */
#define UNCONFIRMED_MS		   10000
#define NEVER_CONFIRMED_MS	   60000
#define UNCONFIRMED_FOR_ALL_MS (10 * 60 * 1000)

/* For how many terms after the last promotion a switchover's candidate is preferred.  It may be unable to win one. */
#define CANDIDATE_TERMS 4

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

/*
 * For a leader that must not promote: returns the most advanced voter that is reachable and promotable, or 0.  If the
 * leader is promotable itself, that voter must be ahead of it.
 */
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

/* Decides for a server that is out of recovery: it was promoted in this run, or by hand. */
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

/* It promotes first, because it has the data that the others copied. */
static int32_t
lowest_voter(const PgraftView *view)
{
	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
		if (find_voter(view, id) != NULL)
			return id;
	return view->self;
}

/*
 * R18: while failover is paused, only the last primary or the candidate of a transfer may promote.  Both are allowed
 * because the transfer may have failed.  A leader that is one of the two prefers itself.
 */
static int32_t
only_candidate(const PgraftView *view)
{
	const PgraftPromotion *last = pgraft_state_last_record(view->state);
	const PgraftVoter *asked = find_voter(view, view->state->candidate);

	if (last == NULL)
		return lowest_voter(view);
	if (view->state->failover_enabled || last->node_id == view->self)
		return view->self;
	if (asked != NULL && (asked->reachable || asked->node_id == view->self))
		return asked->node_id;
	return last->node_id;
}

/* Would the loss of any reachable voter end the majority? */
static bool
is_bare_majority(const PgraftView *view)
{
	int reachable = 0;

	for (int i = 0; i < view->n_voters; i++)
		reachable += view->voters[i].reachable;
	return reachable <= view->n_voters / 2 + 1;
}

/*
 * In a bare majority a switchover's candidate loses its leadership while the old primary restarts, and any server may
 * win the next election.  Returns that candidate if it is as good as this leader and has not tried yet, or else 0.
 */
static int32_t
interrupted_candidate(const PgraftView *view, const PgraftVoter *self)
{
	const PgraftPromotion *last = pgraft_state_last_record(view->state);
	const PgraftVoter *asked = find_voter(view, view->state->candidate);

	/* An aborted switchover names the primary itself. */
	if (last == NULL || asked == NULL || asked == self || asked->node_id == last->node_id)
		return 0;
	if (last != newest_promotion(view->state) || view->current_term > last->term + CANDIDATE_TERMS)
		return 0;
	if (!is_bare_majority(view) || !asked->reachable || !is_promotable(view, asked) || !is_not_ahead(view, self, asked))
		return 0;
	return asked->node_id;
}

/* Decides for a leader that has applied its barrier and is frozen for its own term. */
static PgraftDecision
decide_leader(const PgraftView *view)
{
	const PgraftVoter *self = find_voter(view, view->self);
	const PgraftPromotion *newest = newest_promotion(view->state);
	int32_t candidate = only_candidate(view);
	int32_t other;

	if (newest != NULL && newest->term >= view->current_term)
	{
		/* A term allows one promotion.  It is used up once it has a record, or another server's intent. */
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
	{
		other = interrupted_candidate(view, self);
		return other != 0 ? decision(PGRAFT_TRANSFER, other, view->current_term)
						  : decision(PGRAFT_COMMIT_INTENT, view->self, view->current_term);
	}
	other = better_candidate(view, self);
	return other != 0 ? decision(PGRAFT_TRANSFER, other, view->current_term) : decision(PGRAFT_WAIT, 0, 0);
}

/* R7: follow only the leader of the newest term, and only once its promotion record for that term is committed. */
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

bool
pgraft_leader_gave_up(const PgraftState *state, uint64_t term)
{
	for (int i = 0; i < state->n_events; i++)
		if (state->events[i].type == PGRAFT_EVENT_GAVE_UP && state->events[i].term == term)
			return true;
	return false;
}

/* Counts the latest consecutive promotions that have no record, or were given up after it, up to `most`. */
static int
failed_promotions(const PgraftView *view, int most)
{
	const PgraftState *state = view->state;
	int failed = 0;

	for (int i = state->n_promotions - 1; i >= 0 && failed < most; i--)
	{
		const PgraftPromotion *promotion = &state->promotions[i];

		if (promotion->term >= view->current_term)
			continue;
		if (promotion->timeline != 0 && !pgraft_leader_gave_up(state, promotion->term))
			break;
		failed++;
	}
	return failed;
}

/* Counts the promotions since the last record that were given up before they ended. */
static int
timed_out_promotions(const PgraftView *view)
{
	const PgraftState *state = view->state;
	int count = 0;

	for (int i = state->n_promotions - 1; i >= 0 && state->promotions[i].timeline == 0 && count < MAX_SHIFT; i--)
		count +=
			state->promotions[i].term < view->current_term && pgraft_leader_gave_up(state, state->promotions[i].term);
	return count;
}

/*
 * The cause of a stall may affect every server, and each attempt ends a server's sessions.  So the timeout doubles.  A
 * step of a promotion may take any time without visible progress, so timeouts double it without a limit.  Other failures
 * do not: a few quick crashes must not make a leader wait for days.
 */
static int64_t
stall_timeout(const PgraftView *view)
{
	const int failed = failed_promotions(view, MAX_DOUBLINGS);
	const int timed_out = timed_out_promotions(view);

	return (int64_t) STALL_TIMEOUT_MS << (timed_out > failed ? timed_out : failed);
}

/* Is a the better next leader?  Promotable data ranks first, then the position. */
static bool
is_better(const PgraftView *view, const PgraftVoter *a, const PgraftVoter *b)
{
	if (is_promotable(view, a) != is_promotable(view, b))
		return is_promotable(view, a);
	return !is_not_ahead(view, a, b);
}

/*
 * Returns the best reachable replacement for a stalled leader, or 0.  Whether it can be promoted is decided later: the
 * stalled server restarts, which clears the stall, and then reports like any other.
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

/* Does the action depend on this server?  Another leader would wait just as long for missing reports. */
static bool
depends_on_self(PgraftAction due)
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
 * R25: a stalled leader gives up, whatever the cause.  Its lease prevents other elections, so writes would otherwise
 * stop for as long as the cause lasts.  This does not apply to the first promotion, which is the lowest voter's, or
 * while failover is paused.
 */
static PgraftDecision
give_up_if_stalled(const PgraftView *view, PgraftDecision due)
{
	int32_t other;

	if (!view->leader || !depends_on_self(due.action) || !view->state->failover_enabled ||
		pgraft_state_last_record(view->state) == NULL || view->stalled_ms < stall_timeout(view))
		return due;
	other = replacement(view);
	return other != 0 ? decision(PGRAFT_GIVE_UP, other, view->current_term) : due;
}

/* A report is valid for its whole term, so only a stream shows that incomplete data has been completed. */
static bool
is_sound_standby(const PgraftView *view, const PgraftVoter *voter)
{
	const PgraftReport *report = &voter->report;

	return voter->node_id != view->self && voter->reachable && has_reported(view, voter) && !report->wants_rejoin &&
		   !report->low_on_disk && (!report->incomplete || view->confirmations.streamed[voter->node_id]);
}

static uint64_t
last_promotion_term(const PgraftState *state, int32_t node_id)
{
	for (int i = state->n_promotions - 1; i >= 0; i--)
		if (state->promotions[i].node_id == node_id)
			return state->promotions[i].term;
	return 0;
}

/* The sound standby whose last promotion is the oldest, so that each one is tried.  0 unless they are a majority. */
static int32_t
least_recently_promoted(const PgraftView *view)
{
	int32_t next = 0;
	int sound = 0;

	for (int i = 0; i < view->n_voters; i++)
	{
		const int32_t id = view->voters[i].node_id;

		if (!is_sound_standby(view, &view->voters[i]))
			continue;
		sound++;
		if (next == 0 || last_promotion_term(view->state, id) < last_promotion_term(view->state, next))
			next = id;
	}
	return sound > view->n_voters / 2 ? next : 0;
}

bool
pgraft_standbys_could_take_over(const PgraftView *view)
{
	return least_recently_promoted(view) != 0;
}

static int64_t
confirmation_timeout(const PgraftView *view)
{
	if (view->confirmations.any)
		return UNCONFIRMED_MS;
	return failed_promotions(view, view->n_voters) < view->n_voters - 1 ? NEVER_CONFIRMED_MS : UNCONFIRMED_FOR_ALL_MS;
}

/* R28: the lease depends on the Raft port alone, so a primary whose WAL reaches no majority would keep it. */
static PgraftDecision
give_up_if_unconfirmed(const PgraftView *view, PgraftDecision due)
{
	int32_t other;

	if (due.action != PGRAFT_SERVE || !view->state->failover_enabled ||
		view->confirmations.missing_ms < confirmation_timeout(view))
		return due;
	other = least_recently_promoted(view);
	return other != 0 ? decision(PGRAFT_GIVE_UP, other, view->current_term) : due;
}

static PgraftDecision
decide_due(const PgraftView *view)
{
	if (!view->in_recovery)
		return decide_promoted(view);

	/* S2: without Raft the server learns no term and sends no report, so it may keep streaming unless removed. */
	if (!view->raft_known)
		return decision(view->member ? PGRAFT_STAY : PGRAFT_WAIT, 0, 0);
	if (view->current_term == 0)
		return decision(PGRAFT_STAY, 0, 0);

	/* A requested promotion cannot be cancelled: the postmaster already has the signal. */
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
	PgraftDecision due = give_up_if_unconfirmed(view, decide_due(view));

	return view->stalled_ms < STALL_TIMEOUT_MS ? due : give_up_if_stalled(view, due);
}

/*
 * Returns the first other reachable server that wants to rejoin and matches `incomplete`, or 0.  An incomplete server
 * is rejoining or has rejoined before, so it has no complete data to lose.
 */
static int32_t
first_to_rejoin(const PgraftVoter *servers, int n, bool incomplete, int32_t self)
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

/* Are there enough voters with complete data to confirm commits? */
static bool
can_confirm(const PgraftVoter *voters, int n)
{
	int complete = 0;

	for (int i = 0; i < n; i++)
		complete += voters[i].reachable && !voters[i].report.wants_rejoin && !voters[i].report.incomplete;
	return complete > n / 2;
}

int32_t
pgraft_grant_rejoin(const PgraftVoter *voters, int n_voters, const PgraftVoter *learners, int n_learners, int32_t self,
					int32_t current, bool overdue)
{
	int32_t next;

	if (current != 0 &&
		(is_about_to_stop(voters, n_voters, current) || is_about_to_stop(learners, n_learners, current)))
		return current;
	next = first_to_rejoin(learners, n_learners, false, self);
	if (next == 0 && (!overdue || can_confirm(voters, n_voters)))
		next = first_to_rejoin(voters, n_voters, true, self);
	if (next == 0)
		next = first_to_rejoin(voters, n_voters, false, self);
	if (next == 0)
		next = first_to_rejoin(voters, n_voters, true, self);
	return next != 0 ? next : first_to_rejoin(learners, n_learners, true, self);
}

bool
pgraft_may_campaign(const PgraftState *state, int32_t self, int32_t lowest_voter_id)
{
	return pgraft_state_last_record(state) != NULL || self == lowest_voter_id;
}

int64_t
pgraft_stall_update(PgraftStall *stall, uint64_t term, int32_t step, uint64_t position, int64_t now_ms)
{
	if (term == 0 || stall->term != term || stall->step != step || stall->position != position)
		*stall = (PgraftStall){.term = term, .step = step, .position = position, .since_ms = now_ms};
	return now_ms - stall->since_ms;
}
