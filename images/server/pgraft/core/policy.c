/*
 * policy.c
 *	  See policy.h.
 *
 * Missing information leads to the choice that writes and overwrites nothing: wait, or assume that the other server is
 * ahead.
 */
#include "core/policy.h"

#include "core/candidate.h"

/* The time after which a stalled leader gives up, and how often failures of any kind may double it. */
#define STALL_TIMEOUT_MS 3000
#define MAX_DOUBLINGS	 4

/* More syncs than any step of a promotion makes.  A slow disk gets the time for them. */
#define SYNCS_IN_A_STEP 40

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

/* How long a new leader waits for a better candidate, which may have to restart before it reports. */
#define CANDIDATE_MS 5000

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
		if (pgraft_find_voter(view, id) != NULL)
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
	const PgraftVoter *asked = pgraft_find_voter(view, view->state->candidate);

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
	const PgraftVoter *asked = pgraft_find_voter(view, view->state->candidate);

	/* An aborted switchover names the primary itself. */
	if (last == NULL || asked == NULL || asked == self || asked->node_id == last->node_id)
		return 0;
	if (last != newest_promotion(view->state) || view->current_term > last->term + CANDIDATE_TERMS)
		return 0;
	if (!is_bare_majority(view) || !pgraft_is_as_good(view, asked, self))
		return 0;
	return asked->node_id;
}

/* Counts the latest consecutive promotions that have no record, or were given up after it, up to `most`. */
static int
failed_promotions(const PgraftState *state, uint64_t term, int most)
{
	int failed = 0;

	for (int i = state->n_promotions - 1; i >= 0 && failed < most; i--)
	{
		const PgraftPromotion *promotion = &state->promotions[i];

		if (promotion->term >= term)
			continue;
		if (promotion->timeline != 0 && !pgraft_leader_gave_up(state, promotion->term))
			break;
		failed++;
	}
	return failed;
}

static PgraftDecision
transfer_or_wait(const PgraftView *view, int32_t node_id)
{
	return node_id != 0 ? decision(PGRAFT_TRANSFER, node_id, view->current_term) : decision(PGRAFT_WAIT, 0, 0);
}

/*
 * Servers whose pictures disagree could pass leadership back and forth for ever.  So after as many terms without a
 * promotion as any way to a connected majority takes, R6 decides alone for as many.
 */
static bool
is_steered_term(const PgraftView *view)
{
	const uint64_t terms = view->current_term - newest_promotion(view->state)->term;

	return terms / (4 * (uint64_t) view->n_voters) % 2 == 0;
}

/* Does every reachable voter have a row?  Otherwise waiting would not complete the picture. */
static bool
all_have_rows(const PgraftView *view)
{
	for (int i = 0; i < view->n_voters; i++)
		if (view->voters[i].reachable && !view->picture->rows[view->voters[i].node_id].known)
			return false;
	return true;
}

/*
 * S8: R6 alone leads to the server that is ahead, even if no majority can follow it, such as the primary that has just
 * given up.  So a leader prefers a connected majority to the step that is due, even if that majority is behind it.
 *
 * After a failed promotion, its server and the standbys that got none of its WAL restart, and their pictures begin
 * empty.  A leader then takes time for a better choice.  An ordinary failover does not wait for the picture.
 */
static PgraftDecision
steer(const PgraftView *view, const PgraftProspects *prospects, PgraftDecision due)
{
	const bool early = view->leading_ms < CANDIDATE_MS;
	const PgraftProspect prospect = prospects->of[due.node_id];
	const bool doubtful = prospect < PGRAFT_PROSPECT_COMMITS && all_have_rows(view) &&
						  failed_promotions(view->state, view->current_term, 1) > 0;
	int32_t other;

	if (!view->state->failover_enabled || pgraft_state_last_record(view->state) == NULL)
		return due;
	if (due.action == PGRAFT_WAIT ? early : !is_steered_term(view))
		return due;

	/* A switchover's candidate is the operator's choice. */
	if (due.action == PGRAFT_COMMIT_INTENT &&
		(view->state->candidate == view->self || (prospect >= PGRAFT_PROSPECT_UNKNOWN && !doubtful)))
		return due;
	other = pgraft_candidate_connected(view, prospects);
	if (other != 0 || (early && (doubtful || pgraft_awaits_connected(view, prospects))))
		return transfer_or_wait(view, other);
	return due;
}

/* Decides for a leader that has applied its barrier and is frozen for its own term. */
static PgraftDecision
decide_leader(const PgraftView *view)
{
	const PgraftVoter *self = pgraft_find_voter(view, view->self);
	const PgraftPromotion *newest = newest_promotion(view->state);
	int32_t candidate = only_candidate(view);
	PgraftProspects prospects;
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
		const PgraftVoter *voter = pgraft_find_voter(view, candidate);

		return voter != NULL && voter->reachable ? decision(PGRAFT_TRANSFER, candidate, view->current_term)
												 : decision(PGRAFT_WAIT, 0, 0);
	}
	prospects = pgraft_prospects(view, 0);
	if (!pgraft_may_be_promoted(view, self))
		return steer(view, &prospects, transfer_or_wait(view, pgraft_candidate_ahead(view, &prospects)));
	other = interrupted_candidate(view, self);
	return other != 0 ? decision(PGRAFT_TRANSFER, other, view->current_term)
					  : steer(view, &prospects, decision(PGRAFT_COMMIT_INTENT, view->self, view->current_term));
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

/* Counts the promotions since the last record that were given up before they ended. */
static int
timed_out_promotions(const PgraftState *state, uint64_t term)
{
	int count = 0;

	for (int i = state->n_promotions - 1; i >= 0 && state->promotions[i].timeline == 0 && count < MAX_SHIFT; i--)
		count += state->promotions[i].term < term && pgraft_leader_gave_up(state, state->promotions[i].term);
	return count;
}

/*
 * The cause of a stall may affect every server, and each attempt ends a server's sessions.  So the timeout doubles.  A
 * step of a promotion may take any time without visible progress, so timeouts double it without a limit.  Other failures
 * do not: a few quick crashes must not make a leader wait for days.
 */
int64_t
pgraft_stall_timeout(const PgraftState *state, uint64_t term, unsigned sync_ms)
{
	const int failed = failed_promotions(state, term, MAX_DOUBLINGS);
	const int timed_out = timed_out_promotions(state, term);
	const int64_t doubled = (int64_t) STALL_TIMEOUT_MS << (timed_out > failed ? timed_out : failed);
	const int64_t syncing = (int64_t) SYNCS_IN_A_STEP * sync_ms;

	return doubled > syncing ? doubled : syncing;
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
		pgraft_state_last_record(view->state) == NULL ||
		view->stalled_ms < pgraft_stall_timeout(view->state, view->current_term, view->sync_ms))
		return due;
	other = pgraft_candidate_after_stall(view);
	return other != 0 ? decision(PGRAFT_GIVE_UP, other, view->current_term) : due;
}

/* A first confirmation is not worth waiting for if the picture rules it out.  It may be wrong, so that timeout doubles. */
static int64_t
confirmation_timeout(const PgraftView *view)
{
	int failed;
	int64_t usual;
	int64_t ruled_out;

	if (view->confirmations.any)
		return UNCONFIRMED_MS;
	failed = failed_promotions(view->state, view->current_term, MAX_SHIFT);
	usual = failed < view->n_voters - 1 ? NEVER_CONFIRMED_MS : UNCONFIRMED_FOR_ALL_MS;
	ruled_out = (int64_t) UNCONFIRMED_MS << failed;
	return ruled_out < usual && pgraft_prospects(view, 0).of[view->self] < PGRAFT_PROSPECT_UNKNOWN ? ruled_out : usual;
}

/* R28: the lease depends on the Raft port alone, so a primary whose WAL reaches no majority would keep it. */
static PgraftDecision
give_up_if_unconfirmed(const PgraftView *view, PgraftDecision due)
{
	int32_t other;

	if (due.action != PGRAFT_SERVE || !view->state->failover_enabled ||
		view->confirmations.missing_ms < confirmation_timeout(view))
		return due;
	other = pgraft_candidate_to_take_over(view);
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

bool
pgraft_is_cut_off(const PgraftPicture *picture, int32_t standby, int32_t primary)
{
	return picture->rows[standby].known && picture->rows[primary].known &&
		   pgraft_reach_follows(picture, standby, primary) != PGRAFT_REACH_YES;
}

/*
 * Returns the first other reachable server that wants to rejoin and matches `incomplete`, or 0.  An incomplete server
 * is rejoining or has rejoined before, so it has no complete data to lose.  A complete one that is cut off would stop in
 * vain, and could not take over meanwhile.
 */
static int32_t
first_to_rejoin(const PgraftVoter *servers, int n, bool incomplete, int32_t self)
{
	for (int i = 0; i < n; i++)
		if (servers[i].node_id != self && servers[i].reachable && servers[i].report.wants_rejoin &&
			servers[i].report.incomplete == incomplete && (incomplete || !servers[i].cut_off))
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
		complete +=
			voters[i].reachable && !voters[i].cut_off && !voters[i].report.wants_rejoin && !voters[i].report.incomplete;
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
