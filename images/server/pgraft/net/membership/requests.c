/*
 * requests.c
 *	  See requests.h.
 *
 * If the leader is lost before it replies, the outcome is unknown, with two exceptions. A transfer is judged by which
 * server leads next. A request to remove the leader is resent to the next leader.
 */
#include "net/membership/requests.h"

#include <string.h>

#include "core/request_checks.h"
#include "net/clock.h"
#include "net/config.h"
#include "net/membership/leader_requests.h"
#include "net/membership/transitions.h"
#include "net/peers/peers.h"
#include "net/raft/log.h"
#include "net/raft/raft_node.h"

#define MAX_PENDING 16

#define CONNECTION_DEADLINE_MS 1000
#define NEW_LEADER_DEADLINE_MS 10000

/* In a new term, libraft may name the old leader for this long, until it hears from the new one. */
#define OLD_LEADER_MS 1000

#define UNSURE_HINT "Look at pgraft_get_nodes(), pgraft_get_config() and pgraft_get_events()."

typedef enum PendingState
{
	PENDING_NONE = 0,	  /* a free slot */
	PENDING_SEEKS_LEADER, /* there is no leader to send it to yet */
	PENDING_SENT,		  /* a leader has it */
	PENDING_TRANSFERRED,  /* a transfer: the leader stepped down, and the next leader decides the outcome */
	PENDING_SEEKS_NEXT,	  /* the leader's removal: it stepped down, and the request must be resent */
	PENDING_SENT_NEXT	  /* the next leader has it */
} PendingState;

static const unsigned transitions[] = {
	[PENDING_NONE] = PGRAFT_TO(PENDING_SEEKS_LEADER),
	[PENDING_SEEKS_LEADER] = PGRAFT_TO(PENDING_SENT) | PGRAFT_TO(PENDING_NONE),
	[PENDING_SENT] = PGRAFT_TO(PENDING_TRANSFERRED) | PGRAFT_TO(PENDING_SEEKS_NEXT) | PGRAFT_TO(PENDING_NONE),
	[PENDING_TRANSFERRED] = PGRAFT_TO(PENDING_NONE),
	[PENDING_SEEKS_NEXT] = PGRAFT_TO(PENDING_SENT_NEXT) | PGRAFT_TO(PENDING_NONE),
	[PENDING_SENT_NEXT] = PGRAFT_TO(PENDING_SEEKS_NEXT) | PGRAFT_TO(PENDING_NONE),
};

typedef struct Pending
{
	PendingState state;
	uint64_t ticket;
	PgraftRequest request;
	int64_t since_ms;		   /* when it was submitted, or when its leader was lost */
	int32_t holder;			   /* the leader that has it, or had it last */
	uint64_t term;			   /* of that leader */
	int32_t old_leader;		   /* the leader that this request makes step down, or 0 */
	PgraftPeerStreams streams; /* the connections that carry the request and its outcome */
} Pending;

static Pending requests[MAX_PENDING];

static void
set_state(Pending *pending, PendingState state)
{
	pgraft_check_transition(transitions, pending->state, state, "go on with a request");
	pending->state = state;
}

static void
settle(Pending *pending, PgraftOutcome outcome)
{
	uint64_t ticket = pending->ticket;

	set_state(pending, PENDING_NONE);
	pgraft_log_publish();
	pgraft_config->hooks.request_done(ticket, &outcome);
}

static PgraftOutcome
no_leader(void)
{
	if (!pgraft_raft_running())
		return pgraft_outcome(PGRAFT_OUTCOME_NO_LEADER, "Form a cluster with pgraft_init(), or add this server to one.",
							  "this server belongs to no cluster");
	return pgraft_outcome(PGRAFT_OUTCOME_NO_LEADER, "Try again when pgraft_get_leader() names one.",
						  "there is no leader now");
}

static PgraftOutcome
unsure(const Pending *pending, const char *what)
{
	return pgraft_outcome(PGRAFT_OUTCOME_UNSURE, UNSURE_HINT,
						  "%s node %d, so that the change may or may not have been made", what, pending->holder);
}

/* Ignores a late outcome from a leader that no longer holds the request. */
void
pgraft_requests_outcome(int32_t leader, uint64_t ticket, const PgraftOutcome *outcome)
{
	for (Pending *pending = requests; pending < requests + MAX_PENDING; pending++)
	{
		bool is_sent = pending->state == PENDING_SENT || pending->state == PENDING_SENT_NEXT ||
					   pending->state == PENDING_TRANSFERRED;

		if (!is_sent || pending->ticket != ticket || pending->holder != leader)
			continue;

		/* The old leader's own request for its removal finished first. */
		if (pending->state == PENDING_SENT_NEXT && outcome->code == PGRAFT_OUTCOME_UNKNOWN)
			settle(pending, (PgraftOutcome){.code = PGRAFT_OUTCOME_DONE});
		else
			settle(pending, *outcome);
	}
}

static bool
is_connected(int32_t leader)
{
	PgraftPeerStreams streams = pgraft_peers_streams(leader);

	return streams.to != NULL && streams.from != NULL;
}

static bool
needs_step_down(const PgraftRequest *request, int32_t leader)
{
	return request->kind == PGRAFT_REQUEST_TRANSFER ||
		   (request->kind == PGRAFT_REQUEST_REMOVE_NODE && request->node_id == leader);
}

static void
send_to(Pending *pending, int32_t leader)
{
	PgraftPeerMessage message = {.type = PGRAFT_PEER_REQUEST, .term = pgraft_raft_term(), .seq = pending->ticket};

	if (pending->state == PENDING_SEEKS_LEADER)
		pending->old_leader = needs_step_down(&pending->request, leader) ? leader : 0;
	set_state(pending, pending->state == PENDING_SEEKS_LEADER ? PENDING_SENT : PENDING_SENT_NEXT);
	pending->holder = leader;
	pending->term = pgraft_raft_term();
	if (leader == pgraft_config->self.node_id)
	{
		PgraftRequest request = pending->request;

		pgraft_leader_requests_begin(leader, pending->ticket, &request);
		return;
	}
	pending->streams = pgraft_peers_streams(leader);
	message.u.request = pending->request;
	pgraft_peers_send(leader, &message);
}

/* The next leader, or 0. The old leader counts only if it still leads after OLD_LEADER_MS. */
static int32_t
next_leader(const Pending *pending)
{
	int32_t leader = pgraft_raft_leader();

	return leader == pending->old_leader && pgraft_now_ms() - pending->since_ms < OLD_LEADER_MS ? 0 : leader;
}

static void
seek_leader(Pending *pending)
{
	int32_t leader = pending->state == PENDING_SEEKS_NEXT ? next_leader(pending) : pgraft_raft_leader();
	int64_t waited_ms = pgraft_now_ms() - pending->since_ms;

	if (leader != 0 && leader != pgraft_config->self.node_id && !is_connected(leader))
	{
		if (waited_ms >= CONNECTION_DEADLINE_MS)
			settle(pending, pgraft_outcome(PGRAFT_OUTCOME_NO_LEADER, "Try again in a moment.",
										   "node %d leads, but is not connected to this server", leader));
	}
	else if (leader != 0)
		send_to(pending, leader);
	else if (pending->state == PENDING_SEEKS_LEADER)
		settle(pending, no_leader());
	else if (waited_ms >= NEW_LEADER_DEADLINE_MS)
		settle(pending,
			   pgraft_outcome(PGRAFT_OUTCOME_UNSURE, UNSURE_HINT,
							  "node %d stepped down, and there is no new leader: it may or may not be removed yet",
							  pending->old_leader));
}

static void
follow_transfer(Pending *pending)
{
	int32_t wanted = pending->request.node_id;
	int32_t leader = next_leader(pending);

	if (leader == 0 && pgraft_now_ms() - pending->since_ms >= NEW_LEADER_DEADLINE_MS)
		settle(pending, unsure(pending, "leadership has left"));
	else if (leader != 0 && leader != pending->old_leader && (wanted == 0 || wanted == leader))
		settle(pending, (PgraftOutcome){.code = PGRAFT_OUTCOME_DONE, .leader_id = leader});
	else if (leader != 0)
		settle(pending, pgraft_outcome(PGRAFT_OUTCOME_STATE, "Try again.", "node %d leads now, instead of node %d",
									   leader, wanted));
}

/* The old leader shuts down as the primary immediately, so it cannot wait for its own removal. */
static void
follow_removal(Pending *pending)
{
	int32_t leader = next_leader(pending);

	if (leader == 0)
		return;
	seek_leader(pending);
	if (pending->state == PENDING_SENT_NEXT && pending->request.node_id == pgraft_config->self.node_id &&
		leader != pgraft_config->self.node_id)
		settle(pending, pgraft_outcome(PGRAFT_OUTCOME_UNSURE, "Look at pgraft_get_nodes() on another server.",
									   "node %d leads now, and removes this server", leader));
}

/* The leader has stepped down, as the request intended. */
static void
follow_leadership(Pending *pending)
{
	bool is_transfer = pending->request.kind == PGRAFT_REQUEST_TRANSFER;

	if (pending->state == PENDING_SENT)
		pending->since_ms = pgraft_now_ms();
	if (pending->state != PENDING_TRANSFERRED)
		set_state(pending, is_transfer ? PENDING_TRANSFERRED : PENDING_SEEKS_NEXT);
	if (is_transfer)
		follow_transfer(pending);
	else
		follow_removal(pending);
}

/* Watches the leader that holds the request. */
static void
watch_holder(Pending *pending)
{
	PgraftPeerStreams streams = pgraft_peers_streams(pending->holder);
	bool still_leads = pending->term == pgraft_raft_term() && pending->holder == pgraft_raft_leader();
	bool still_connected = pending->holder == pgraft_config->self.node_id ||
						   (pending->streams.to == streams.to && pending->streams.from == streams.from);

	if (still_leads && !still_connected)
		settle(pending, unsure(pending, "the connection was lost to"));
	else if (!still_leads && pending->old_leader == 0)
		settle(pending, unsure(pending, "leadership has left"));
	else if (!still_leads)
		follow_leadership(pending);
}

void
pgraft_requests_tick(void)
{
	for (Pending *pending = requests; pending < requests + MAX_PENDING; pending++)
	{
		if (pending->state == PENDING_SEEKS_LEADER || pending->state == PENDING_SEEKS_NEXT)
			seek_leader(pending);
		else if (pending->state != PENDING_NONE)
			watch_holder(pending);
	}
}

/* A request for this removal has succeeded. The outcome of any other stays unknown. */
void
pgraft_requests_removed(void)
{
	for (Pending *pending = requests; pending < requests + MAX_PENDING; pending++)
	{
		if (pending->state == PENDING_NONE)
			continue;
		if (pending->request.kind == PGRAFT_REQUEST_REMOVE_NODE &&
			pending->request.node_id == pgraft_config->self.node_id)
			settle(pending, (PgraftOutcome){.code = PGRAFT_OUTCOME_DONE});
		else
			settle(pending, unsure(pending, "this server was removed meanwhile, and hears no more of"));
	}
}

void
pgraft_requests_submit(const PgraftRequest *request, uint64_t ticket)
{
	Pending *pending = requests;
	PgraftOutcome outcome;

	while (pending < requests + MAX_PENDING && pending->state != PENDING_NONE)
		pending++;
	if (pending == requests + MAX_PENDING)
		outcome = pgraft_outcome(PGRAFT_OUTCOME_BUSY, "Try again in a moment.",
								 "%d changes are under way on this server", MAX_PENDING);
	else if (pgraft_request_valid(request, &outcome))
	{
		set_state(pending, PENDING_SEEKS_LEADER);
		*pending =
			(Pending){.state = pending->state, .ticket = ticket, .request = *request, .since_ms = pgraft_now_ms()};
		seek_leader(pending);
		return;
	}
	pgraft_config->hooks.request_done(ticket, &outcome);
}

void
pgraft_requests_forget(uint64_t ticket)
{
	for (Pending *pending = requests; pending < requests + MAX_PENDING; pending++)
		if (pending->state != PENDING_NONE && pending->ticket == ticket)
			set_state(pending, PENDING_NONE);
}
