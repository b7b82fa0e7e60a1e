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
#include "net/membership/moves.h"
#include "net/peers/peers.h"
#include "net/raft/log.h"
#include "net/raft/raft_node.h"

#define MAX_ASKED 16

#define CONNECTION_DEADLINE_MS 1000
#define NEW_LEADER_DEADLINE_MS 10000

/* In a new term, libraft may name the old leader for this long, until it hears from the new one. */
#define OLD_LEADER_MS 1000

#define LOOK_HINT "Look at pgraft_get_nodes(), pgraft_get_config() and pgraft_get_events()."

typedef enum AskedState
{
	ASKED_NONE = 0,		/* a free slot */
	ASKED_SEEKS_LEADER, /* there is no leader to send it to yet */
	ASKED_SENT,			/* a leader has it */
	ASKED_TRANSFERRED,	/* a transfer: the leader stepped down, and the next leader decides the outcome */
	ASKED_SEEKS_NEXT,	/* the leader's removal: it stepped down, and the request must be resent */
	ASKED_SENT_NEXT		/* the next leader has it */
} AskedState;

static const unsigned asked_moves[] = {
	[ASKED_NONE] = PGRAFT_TO(ASKED_SEEKS_LEADER),
	[ASKED_SEEKS_LEADER] = PGRAFT_TO(ASKED_SENT) | PGRAFT_TO(ASKED_NONE),
	[ASKED_SENT] = PGRAFT_TO(ASKED_TRANSFERRED) | PGRAFT_TO(ASKED_SEEKS_NEXT) | PGRAFT_TO(ASKED_NONE),
	[ASKED_TRANSFERRED] = PGRAFT_TO(ASKED_NONE),
	[ASKED_SEEKS_NEXT] = PGRAFT_TO(ASKED_SENT_NEXT) | PGRAFT_TO(ASKED_NONE),
	[ASKED_SENT_NEXT] = PGRAFT_TO(ASKED_SEEKS_NEXT) | PGRAFT_TO(ASKED_NONE),
};

typedef struct Asked
{
	AskedState state;
	uint64_t ticket;
	PgraftRequest request;
	int64_t since_ms;		   /* when it was submitted, or when its leader was lost */
	int32_t holder;			   /* the leader that has it, or had it last */
	uint64_t term;			   /* of that leader */
	int32_t leaving;		   /* the leader that this request makes step down, or 0 */
	PgraftPeerStreams streams; /* the connections that carry the request and its outcome */
} Asked;

static Asked all_asked[MAX_ASKED];

static void
asked_move_to(Asked *asked, AskedState state)
{
	pgraft_check_move(asked_moves, asked->state, state, "go on with a request");
	asked->state = state;
}

static void
asked_settle(Asked *asked, PgraftOutcome outcome)
{
	uint64_t ticket = asked->ticket;

	asked_move_to(asked, ASKED_NONE);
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
unsure(const Asked *asked, const char *what)
{
	return pgraft_outcome(PGRAFT_OUTCOME_UNSURE, LOOK_HINT,
						  "%s node %d, so that the change may or may not have been made", what, asked->holder);
}

/* Ignores a late outcome from a leader that no longer holds the request. */
void
pgraft_requests_outcome(int32_t leader, uint64_t ticket, const PgraftOutcome *outcome)
{
	for (Asked *asked = all_asked; asked < all_asked + MAX_ASKED; asked++)
	{
		bool is_sent =
			asked->state == ASKED_SENT || asked->state == ASKED_SENT_NEXT || asked->state == ASKED_TRANSFERRED;

		if (!is_sent || asked->ticket != ticket || asked->holder != leader)
			continue;

		/* The old leader's own request for its removal finished first. */
		if (asked->state == ASKED_SENT_NEXT && outcome->code == PGRAFT_OUTCOME_UNKNOWN)
			asked_settle(asked, (PgraftOutcome){.code = PGRAFT_OUTCOME_DONE});
		else
			asked_settle(asked, *outcome);
	}
}

static bool
is_connected(int32_t leader)
{
	PgraftPeerStreams streams = pgraft_peers_streams(leader);

	return streams.to != NULL && streams.from != NULL;
}

static bool
leaves_leader(const PgraftRequest *request, int32_t leader)
{
	return request->kind == PGRAFT_REQUEST_TRANSFER ||
		   (request->kind == PGRAFT_REQUEST_REMOVE_NODE && request->node_id == leader);
}

static void
send_to(Asked *asked, int32_t leader)
{
	PgraftPeerMessage message = {.type = PGRAFT_PEER_REQUEST, .term = pgraft_raft_term(), .seq = asked->ticket};

	if (asked->state == ASKED_SEEKS_LEADER)
		asked->leaving = leaves_leader(&asked->request, leader) ? leader : 0;
	asked_move_to(asked, asked->state == ASKED_SEEKS_LEADER ? ASKED_SENT : ASKED_SENT_NEXT);
	asked->holder = leader;
	asked->term = pgraft_raft_term();
	if (leader == pgraft_config->self.node_id)
	{
		PgraftRequest request = asked->request;

		pgraft_leader_requests_begin(leader, asked->ticket, &request);
		return;
	}
	asked->streams = pgraft_peers_streams(leader);
	message.u.request = asked->request;
	pgraft_peers_send(leader, &message);
}

/* The next leader, or 0. The old leader counts only if it still leads after OLD_LEADER_MS. */
static int32_t
next_leader(const Asked *asked)
{
	int32_t leader = pgraft_raft_leader();

	return leader == asked->leaving && pgraft_now_ms() - asked->since_ms < OLD_LEADER_MS ? 0 : leader;
}

static void
seek_leader(Asked *asked)
{
	int32_t leader = asked->state == ASKED_SEEKS_NEXT ? next_leader(asked) : pgraft_raft_leader();
	int64_t waited_ms = pgraft_now_ms() - asked->since_ms;

	if (leader != 0 && leader != pgraft_config->self.node_id && !is_connected(leader))
	{
		if (waited_ms >= CONNECTION_DEADLINE_MS)
			asked_settle(asked, pgraft_outcome(PGRAFT_OUTCOME_NO_LEADER, "Try again in a moment.",
											   "node %d leads, but is not connected to this server", leader));
	}
	else if (leader != 0)
		send_to(asked, leader);
	else if (asked->state == ASKED_SEEKS_LEADER)
		asked_settle(asked, no_leader());
	else if (waited_ms >= NEW_LEADER_DEADLINE_MS)
		asked_settle(asked,
					 pgraft_outcome(PGRAFT_OUTCOME_UNSURE, LOOK_HINT,
									"node %d leads no more, and nobody else does: it may or may not be removed yet",
									asked->leaving));
}

static void
follow_transfer(Asked *asked)
{
	int32_t wanted = asked->request.node_id;
	int32_t leader = next_leader(asked);

	if (leader == 0 && pgraft_now_ms() - asked->since_ms >= NEW_LEADER_DEADLINE_MS)
		asked_settle(asked, unsure(asked, "leadership has left"));
	else if (leader != 0 && leader != asked->leaving && (wanted == 0 || wanted == leader))
		asked_settle(asked, (PgraftOutcome){.code = PGRAFT_OUTCOME_DONE, .leader_id = leader});
	else if (leader != 0)
		asked_settle(asked, pgraft_outcome(PGRAFT_OUTCOME_STATE, "Try again.", "node %d leads now, instead of node %d",
										   leader, wanted));
}

/* The old leader shuts down as the primary immediately, so it cannot wait for its own removal. */
static void
follow_removal(Asked *asked)
{
	int32_t leader = next_leader(asked);

	if (leader == 0)
		return;
	seek_leader(asked);
	if (asked->state == ASKED_SENT_NEXT && asked->request.node_id == pgraft_config->self.node_id &&
		leader != pgraft_config->self.node_id)
		asked_settle(asked, pgraft_outcome(PGRAFT_OUTCOME_UNSURE, "Look at pgraft_get_nodes() on another server.",
										   "node %d leads now, and removes this server", leader));
}

/* The leader has stepped down, as the request intended. */
static void
follow_leadership(Asked *asked)
{
	bool is_transfer = asked->request.kind == PGRAFT_REQUEST_TRANSFER;

	if (asked->state == ASKED_SENT)
		asked->since_ms = pgraft_now_ms();
	if (asked->state != ASKED_TRANSFERRED)
		asked_move_to(asked, is_transfer ? ASKED_TRANSFERRED : ASKED_SEEKS_NEXT);
	if (is_transfer)
		follow_transfer(asked);
	else
		follow_removal(asked);
}

/* Watches the leader that holds the request. */
static void
watch_holder(Asked *asked)
{
	PgraftPeerStreams streams = pgraft_peers_streams(asked->holder);
	bool still_leads = asked->term == pgraft_raft_term() && asked->holder == pgraft_raft_leader();
	bool still_connected = asked->holder == pgraft_config->self.node_id ||
						   (asked->streams.to == streams.to && asked->streams.from == streams.from);

	if (still_leads && !still_connected)
		asked_settle(asked, unsure(asked, "the connection was lost to"));
	else if (!still_leads && asked->leaving == 0)
		asked_settle(asked, unsure(asked, "leadership has left"));
	else if (!still_leads)
		follow_leadership(asked);
}

void
pgraft_requests_tick(void)
{
	for (Asked *asked = all_asked; asked < all_asked + MAX_ASKED; asked++)
	{
		if (asked->state == ASKED_SEEKS_LEADER || asked->state == ASKED_SEEKS_NEXT)
			seek_leader(asked);
		else if (asked->state != ASKED_NONE)
			watch_holder(asked);
	}
}

/* A request for this removal has succeeded. The outcome of any other stays unknown. */
void
pgraft_requests_removed(void)
{
	for (Asked *asked = all_asked; asked < all_asked + MAX_ASKED; asked++)
	{
		if (asked->state == ASKED_NONE)
			continue;
		if (asked->request.kind == PGRAFT_REQUEST_REMOVE_NODE && asked->request.node_id == pgraft_config->self.node_id)
			asked_settle(asked, (PgraftOutcome){.code = PGRAFT_OUTCOME_DONE});
		else
			asked_settle(asked, unsure(asked, "this server was removed meanwhile, and hears no more of"));
	}
}

void
pgraft_requests_ask(const PgraftRequest *request, uint64_t ticket)
{
	Asked *asked = all_asked;
	PgraftOutcome outcome;

	while (asked < all_asked + MAX_ASKED && asked->state != ASKED_NONE)
		asked++;
	if (asked == all_asked + MAX_ASKED)
		outcome = pgraft_outcome(PGRAFT_OUTCOME_BUSY, "Try again in a moment.",
								 "%d changes are under way on this server", MAX_ASKED);
	else if (pgraft_request_valid(request, &outcome))
	{
		asked_move_to(asked, ASKED_SEEKS_LEADER);
		*asked = (Asked){.state = asked->state, .ticket = ticket, .request = *request, .since_ms = pgraft_now_ms()};
		seek_leader(asked);
		return;
	}
	pgraft_config->hooks.request_done(ticket, &outcome);
}

void
pgraft_requests_forget(uint64_t ticket)
{
	for (Asked *asked = all_asked; asked < all_asked + MAX_ASKED; asked++)
		if (asked->state != ASKED_NONE && asked->ticket == ticket)
			asked_move_to(asked, ASKED_NONE);
}
