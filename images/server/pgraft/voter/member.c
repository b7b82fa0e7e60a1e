/*
 * member.c
 *	  See member.h.
 */
#include "voter/member.h"

#include <stdio.h>
#include <string.h>

#include "core/policy.h"
#include "core/rejoin_file.h"
#include "net/clock.h"
#include "net/files.h"

#define TRANSFER_RETRY_MS 500

/* Of two voters that ask at the same moment, the primary may name first one and then the other. */
#define GRANT_SETTLES_MS 1500

static PgraftRaftStatus status;
static PgraftState state;
static PgraftReport position;
static bool position_known;
static int32_t self;
static int64_t transferred_ms;
static int32_t requested_candidate; /* the candidate of a requested transfer; 0: none */
static const char *request_file;	/* while it asks for a clone */
static int64_t unnamed_ms;			/* when the primary last did not name this server */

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
	if (!position_known)
		return;
	position.term = status.term;
	pgraft_consensus_report(&position);
}

static bool
write_request(void)
{
	const PgraftRejoin rejoin = {.clone = true,
								 .state = PGRAFT_REJOIN_REQUESTED,
								 .term = status.term,
								 .until_lsn = status.heartbeat.flush_lsn,
								 .old = position};
	char text[PGRAFT_REJOIN_TEXT_SIZE];
	const size_t size = pgraft_rejoin_format(&rejoin, text, sizeof text);

	return size != 0 && pgraft_write_durably(request_file, text, size) == 0;
}

/*
 * The primary takes a voter that wants to rejoin for one that has begun, and may name it in place of another.  So this
 * one asks only while no other server is named.
 */
static void
ask_for_clone(void)
{
	const PgraftHeartbeat *heartbeat = &status.heartbeat;
	const bool has_primary = status.quorum && heartbeat->promotion_term == status.term && heartbeat->flush_lsn != 0;
	const int64_t now = pgraft_now_ms();

	position.wants_rejoin = has_primary && (heartbeat->rejoin_node == 0 || heartbeat->rejoin_node == self);
	if (has_primary && heartbeat->rejoin_node == self && now - unnamed_ms < GRANT_SETTLES_MS)
		return;
	unnamed_ms = now;
	if (has_primary && heartbeat->rejoin_node == self && write_request())
		request_file = NULL;
}

void
pgraft_voter_ask_for_clone(const char *rejoin_file)
{
	request_file = position_known ? rejoin_file : NULL;
	unnamed_ms = pgraft_now_ms();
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
	static PgraftStall leading;
	PgraftVoter voters[PGRAFT_MAX_NODES] = {0};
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
		.picture = &status.picture,
		.leading_ms = pgraft_stall_update(&leading, status.term, 0, 0, pgraft_now_ms()),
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
	if (request_file != NULL)
		ask_for_clone();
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
	uv_prepare_init(loop, &handle);
	uv_prepare_start(&handle, tick);
}
