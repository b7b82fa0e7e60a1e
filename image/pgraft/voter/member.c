/*
 * member.c
 *	  See member.h.
 */
#include "voter/member.h"

#include <stdio.h>
#include <string.h>

#include "core/policy.h"
#include "net/clock.h"

#define TRANSFER_RETRY_MS 500

static PgraftRaftStatus status;
static PgraftState state;
static PgraftReport position;
static bool position_known;
static int32_t self;
static int64_t transferred_ms;
static int32_t requested_candidate; /* the candidate of a requested transfer; 0: none */

static void
voter_publish_status(const PgraftRaftStatus *published)
{
	status = *published;
}

static void
voter_publish_state(const PgraftState *published)
{
	state = *published;
}

static void
voter_publish_lease(int64_t until_ms)
{
	(void) until_ms;
}

/* The voter makes no proposals beyond the Raft member's own. */
static void
voter_proposal_done(uint64_t ticket, bool committed)
{
	(void) ticket;
	(void) committed;
}

/* The voter is never the primary, so it adds nothing to a heartbeat. */
static void
own_heartbeat(PgraftHeartbeat *heartbeat)
{
	(void) heartbeat;
}

static void
request_done(uint64_t ticket, const PgraftOutcome *outcome)
{
	(void) ticket;
	(void) outcome;
}

/* Only a primary knows the standbys' WAL positions, so a membership change waits for one. */
static void
voter_want_barrier(const PgraftBarrier *barrier)
{
	(void) barrier;
}

/* There is no primary to prepare.  The transfer waits for the next tick, because libraft is busy during the hook. */
static void
voter_want_switchover(int32_t node_id)
{
	requested_candidate = node_id;
}

void
pgraft_voter_hooks(PgraftConsensusHooks *hooks)
{
	hooks->publish_status = voter_publish_status;
	hooks->publish_state = voter_publish_state;
	hooks->publish_lease = voter_publish_lease;
	hooks->proposal_done = voter_proposal_done;
	hooks->own_heartbeat = own_heartbeat;
	hooks->request_done = request_done;
	hooks->want_barrier = voter_want_barrier;
	hooks->want_switchover = voter_want_switchover;
}

static void
report(void)
{
	if (!position_known || position.term == status.term)
		return;
	position.term = status.term;
	pgraft_consensus_report(&position);
}

static int
list_voters(PgraftVoter *voters)
{
	int n = 0;

	for (int i = 0; i < status.n_peers; i++)
	{
		const PgraftPeerStatus *peer = &status.peers[i];

		if (!peer->voter)
			continue;
		voters[n].node_id = peer->node_id;
		voters[n].reachable = peer->reachable;
		voters[n++].report = peer->report;
	}
	return n;
}

/*
 * While failover is paused, only the last primary may be promoted (R18).  If that is this server, any other leader
 * would transfer leadership straight back, so the voter keeps it and waits for PostgreSQL.
 */
static bool
voter_is_awaited(void)
{
	const PgraftPromotion *last = pgraft_state_last_record(&state);

	return !state.failover_enabled && last != NULL && last->node_id == self;
}

static int32_t
candidate(void)
{
	PgraftVoter voters[PGRAFT_MAX_NODES];
	const PgraftView view = {
		.self = self,
		.raft_known = true,
		.member = true,
		.leader = true,
		.barrier_applied = status.barrier_term == status.term,
		.current_term = status.term,
		.in_recovery = true,
		.frozen_term = status.term,
		.n_voters = list_voters(voters),
		.voters = voters,
		.state = &state,
	};
	const PgraftDecision decision = pgraft_decide(&view);

	return decision.action == PGRAFT_TRANSFER ? decision.node_id : 0;
}

static void
transfer_leadership(void)
{
	const int64_t now = pgraft_now_ms();
	int32_t to = requested_candidate;

	if (to != 0 && !pgraft_consensus_transfer(to))
		pgraft_consensus_switchover_failed("it cannot take over now");
	requested_candidate = 0;
	if (to != 0 || now - transferred_ms < TRANSFER_RETRY_MS || voter_is_awaited())
		return;
	to = candidate();
	if (to != 0 && pgraft_consensus_transfer(to))
		transferred_ms = now;
}

/* Runs before the Raft member's own tick, so a report is sent in the same loop iteration. */
static void
tick(uv_prepare_t *handle)
{
	(void) handle;
	if (status.role == PGRAFT_RAFT_UNAVAILABLE || status.term == 0)
		return;
	report();
	if (status.role == PGRAFT_RAFT_LEADER)
		transfer_leadership();
}

void
pgraft_voter_begin(uv_loop_t *loop, int32_t node_id, const PgraftReport *known)
{
	static uv_prepare_t handle;

	self = node_id;
	position_known = known != NULL;
	if (position_known)
		position = *known;
	position.term = 0; /* not reported yet */
	uv_prepare_init(loop, &handle);
	uv_prepare_start(&handle, tick);
}
