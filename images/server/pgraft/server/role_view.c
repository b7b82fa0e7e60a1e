/*
 * role_view.c
 *	  Builds the role worker's view for one tick, and has core/policy.c decide on it.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlogrecovery.h"

#include "core/cluster_spec.h"
#include "net/clock.h"
#include "server/role_steps.h"
#include "server/settings.h"

static void
read_shared(PgraftTick *tick)
{
	LWLockAcquire(pgraft_shared->lock, LW_SHARED);
	tick->raft = pgraft_shared->raft;
	if (tick->state_generation != pgraft_shared->state_generation)
	{
		tick->state = pgraft_shared->state;
		tick->state_generation = pgraft_shared->state_generation;
	}
	tick->role = pgraft_shared->role;
	tick->report = pgraft_shared->report;
	tick->barrier = pgraft_shared->barrier;
	tick->barrier_reached = pgraft_shared->barrier_reached;
	tick->switchover_to = pgraft_shared->switchover_to;
	tick->switchover_serial = pgraft_shared->switchover_serial;
	tick->proposal_settled = pgraft_shared->proposal_settled == pgraft_shared->proposal_ticket;
	LWLockRelease(pgraft_shared->lock);
}

/* Has the lease been expired for longer than a local scheduling stall or an absent voter (R41) can explain? */
static bool
lease_is_lost(PgraftTick *tick)
{
	int64_t until = (int64_t) pg_atomic_read_u64(&pgraft_shared->lease_until_ms);

	tick->lease_good_ms = Max(tick->lease_good_ms, until);
	return pgraft_now_ms() - Max(tick->lease_good_ms, tick->raft.awaited_until_ms) > pgraft_election_timeout;
}

static void
list_members(PgraftTick *tick)
{
	tick->n_voters = tick->n_learners = 0;
	for (int i = 0; i < tick->raft.n_peers; i++)
	{
		const PgraftPeerStatus *peer = &tick->raft.peers[i];
		PgraftVoter *member = peer->voter ? &tick->voters[tick->n_voters++] : &tick->learners[tick->n_learners++];

		member->node_id = peer->node_id;
		member->reachable = peer->reachable;
		member->cut_off = pgraft_is_cut_off(&tick->raft.picture, peer->node_id, pgraft_node_id);
		member->report = peer->node_id == pgraft_node_id ? tick->report : peer->report;
	}
}

void
pgraft_role_refresh(PgraftTick *tick)
{
	read_shared(tick);
	list_members(tick);
}

/* The stall is tracked in shared memory, so that a role worker in a restart loop counts as stalled too. */
static int64_t
stalled_ms(const PgraftView *view, PgraftAction due)
{
	bool waited_for = view->leader && due != PGRAFT_WAIT && due != PGRAFT_TRANSFER &&
					  pg_atomic_read_u32(&pgraft_shared->commits_open) == 0;

	return pgraft_stall_update(&pgraft_shared->stall, waited_for ? view->current_term : 0, due,
							   view->in_recovery ? GetXLogReplayRecPtr(NULL) : 0, pgraft_now_ms());
}

static int64_t
leading_ms(const PgraftTick *tick)
{
	static PgraftStall leading;

	return pgraft_stall_update(&leading, tick->raft.role == PGRAFT_RAFT_LEADER ? tick->raft.term : 0, 0, 0,
							   pgraft_now_ms());
}

PgraftDecision
pgraft_role_decide(PgraftTick *tick)
{
	PgraftDecision due;
	PgraftView view = {
		.self = pgraft_node_id,
		.raft_known = tick->raft.role != PGRAFT_RAFT_UNAVAILABLE,
		.member = tick->raft.n_peers > 0,
		.leader = tick->raft.role == PGRAFT_RAFT_LEADER,
		.barrier_applied = tick->raft.barrier_term == tick->raft.term,
		.current_term = tick->raft.term,
		.in_recovery = RecoveryInProgress(),
		.promoting_term = tick->role.promoting_term,
		.frozen_term = tick->role.frozen_term,
		.following_term = tick->role.following_term,
		.n_voters = tick->n_voters,
		.voters = tick->voters,
		.state = &tick->state,
		.picture = &tick->raft.picture,
		.leading_ms = leading_ms(tick),
		.sync_ms = tick->raft.sync_ms,
	};

	if (view.in_recovery && !view.leader && view.raft_known && view.following_term != view.current_term)
		view.fit = pgraft_compute_fit(tick);
	view.lease_lost = !view.in_recovery && lease_is_lost(tick);
	due = pgraft_decide(&view);
	tick->due = due.action;
	tick->stalled_ms = view.stalled_ms = stalled_ms(&view, due.action);
	if (due.action == PGRAFT_SERVE)
		pgraft_watch_confirmations(tick, &view);
	pgraft_watch_return(tick, &view);
	tick->unconfirmed_ms = view.confirmations.missing_ms;
	return view.stalled_ms == 0 && tick->unconfirmed_ms == 0 ? due : pgraft_decide(&view);
}

bool
pgraft_member_host(const PgraftTick *tick, int32_t node_id, char *host, size_t size)
{
	uint16_t raft_port;
	char why[256];

	for (int i = 0; i < tick->raft.n_peers; i++)
		if (tick->raft.peers[i].node_id == node_id)
			return pgraft_address_parse(tick->raft.peers[i].address, host, size, &raft_port, why, sizeof why);
	return false;
}
