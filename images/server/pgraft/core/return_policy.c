/*
 * return_policy.c
 *	  See return_policy.h.
 */
#include "core/return_policy.h"

#include "core/prospects.h"
#include "core/request_checks.h"

#define SOUND_MS 60000

static const char *const return_state_names[] = {
	[PGRAFT_RETURN_NEEDLESS] = "needless",		 [PGRAFT_RETURN_RESTS] = "rests",
	[PGRAFT_RETURN_PAUSED] = "paused",			 [PGRAFT_RETURN_OPERATION] = "operation",
	[PGRAFT_RETURN_UNSOUND] = "unsound",		 [PGRAFT_RETURN_WAITS] = "waits",
	[PGRAFT_RETURN_NO_MAJORITY] = "no_majority", [PGRAFT_RETURN_LAGS] = "lags",
	[PGRAFT_RETURN_LACKS_SLOTS] = "lacks_slots", [PGRAFT_RETURN_DUE] = "due",
};

const char *
pgraft_return_state_name(PgraftReturnState state)
{
	return return_state_names[state];
}

bool
pgraft_owes_return(const PgraftState *state, int32_t self)
{
	return state->preference.nodes != 0 && !pgraft_is_preferred(&state->preference, self);
}

/* Returns the number of sound standbys. */
static int
watch_standbys(const PgraftView *view, const PgraftReturnFacts *facts, PgraftReturnWatch *watch)
{
	PgraftReturnWatch next = {0};
	int sound = 0;

	for (int i = 0; i < view->n_voters; i++)
	{
		const PgraftVoter *voter = &view->voters[i];
		const int32_t id = voter->node_id;

		if (id == view->self || !voter->reachable || facts->replay_lag[id] < 0 ||
			voter->report.term != view->current_term || !pgraft_seems_sound(view, voter))
			continue;
		next.sound_since_ms[id] = watch->sound_since_ms[id] != 0 ? watch->sound_since_ms[id] : facts->now_ms;
		sound++;
	}
	*watch = next;
	return sound;
}

static PgraftReturn
return_to(const PgraftView *view, const PgraftReturnFacts *facts, const PgraftVoter *voter, int64_t since_ms, int sound)
{
	const int32_t id = voter->node_id;
	const int64_t left_ms = since_ms + ((int64_t) SOUND_MS << view->state->preference.returns) - facts->now_ms;
	PgraftReturn found = {.state = PGRAFT_RETURN_DUE, .node_id = id};

	if (left_ms > 0)
		return (PgraftReturn){.state = PGRAFT_RETURN_WAITS, .node_id = id, .left_ms = left_ms};

	/* The old primary restarts, and writes must not wait for that. */
	if (sound <= view->n_voters / 2 || pgraft_prospects(view, view->self).of[id] != PGRAFT_PROSPECT_CONNECTED)
		found.state = PGRAFT_RETURN_NO_MAJORITY;
	else if (facts->replay_lag[id] > PGRAFT_MAX_TRANSFER_LAG)
		found.state = PGRAFT_RETURN_LAGS;
	else if (voter->report.slots != facts->slots)
		found.state = PGRAFT_RETURN_LACKS_SLOTS;
	return found;
}

PgraftReturn
pgraft_decide_return(const PgraftView *view, const PgraftReturnFacts *facts, PgraftReturnWatch *watch)
{
	const PgraftPreference *preference = &view->state->preference;
	const int sound = watch_standbys(view, facts, watch);
	PgraftReturn best = {.state = PGRAFT_RETURN_UNSOUND};

	if (preference->rests)
		return (PgraftReturn){.state = PGRAFT_RETURN_RESTS};
	if (!view->state->failover_enabled)
		return (PgraftReturn){.state = PGRAFT_RETURN_PAUSED};
	if (facts->operation)
		return (PgraftReturn){.state = PGRAFT_RETURN_OPERATION};
	for (int i = 0; i < view->n_voters; i++)
	{
		const int32_t id = view->voters[i].node_id;
		PgraftReturn own;

		if (!pgraft_is_preferred(preference, id) || watch->sound_since_ms[id] == 0)
			continue;
		own = return_to(view, facts, &view->voters[i], watch->sound_since_ms[id], sound);
		if (own.state > best.state || (own.state == best.state && own.left_ms < best.left_ms))
			best = own;
	}
	if (best.state == PGRAFT_RETURN_DUE)
		watch->sound_since_ms[best.node_id] = facts->now_ms;
	return best;
}
