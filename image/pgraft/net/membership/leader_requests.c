/*
 * leader_requests.c
 *	  See leader_requests.h.
 *
 * Settings and events are proposed as they arrive. Membership changes and transfers run one at a time (safety.md R14).
 * They wait until this leader is the primary and has no uncommitted repair.
 */
#include "net/membership/leader_requests.h"

#include <stdio.h>
#include <string.h>

#include "core/request_checks.h"
#include "net/clock.h"
#include "net/config.h"
#include "net/membership/membership.h"
#include "net/membership/moves.h"
#include "net/membership/transfer.h"
#include "net/peers/peers.h"
#include "net/raft/leadership.h"
#include "net/raft/log.h"
#include "net/raft/raft_node.h"

#define BEGIN_DEADLINE_MS  10000
#define STREAM_PATIENCE_MS 2000
#define PGRAFT_MAX_DOING   64

typedef enum PgraftDoingState
{
	PGRAFT_DOING_NONE = 0, /* a free slot */
	PGRAFT_DOING_WAITS,	   /* until this leader is the primary and no other change is in progress */
	PGRAFT_DOING_CHANGE,   /* its membership change or leadership transfer is in progress */
	PGRAFT_DOING_PROPOSED  /* its entry is waiting to be committed */
} PgraftDoingState;

typedef struct PgraftDoing
{
	PgraftDoingState state;
	int32_t from;
	uint64_t ticket;	/* the sender's */
	const void *stream; /* the connection it arrived on */
	PgraftRequest request;
	int64_t since_ms;
	uint64_t proposal; /* identifies the proposal in JOB_PROPOSED */
} PgraftDoing;

static const unsigned doing_moves[] = {
	[PGRAFT_DOING_NONE] = PGRAFT_TO(PGRAFT_DOING_WAITS),
	[PGRAFT_DOING_WAITS] =
		PGRAFT_TO(PGRAFT_DOING_CHANGE) | PGRAFT_TO(PGRAFT_DOING_PROPOSED) | PGRAFT_TO(PGRAFT_DOING_NONE),
	[PGRAFT_DOING_CHANGE] = PGRAFT_TO(PGRAFT_DOING_NONE),
	[PGRAFT_DOING_PROPOSED] = PGRAFT_TO(PGRAFT_DOING_NONE),
};

static PgraftDoing all_doing[PGRAFT_MAX_DOING];
static uint64_t doing_term; /* all jobs belong to this term */
static uint64_t last_proposal;
static void (*tell_this_server)(int32_t leader, uint64_t ticket, const PgraftOutcome *outcome);

static const PgraftOutcome done = {.code = PGRAFT_OUTCOME_DONE};

/* ---- admission ---- */

/* Requests of these kinds run one at a time (R14). */
static bool
is_exclusive(PgraftRequestKind kind)
{
	return kind == PGRAFT_REQUEST_ADD_NODE || kind == PGRAFT_REQUEST_REMOVE_NODE || kind == PGRAFT_REQUEST_TRANSFER;
}

/* Replication status lags slightly, so a request that needs a streaming standby waits briefly before it fails. */
static bool
may_wait(const PgraftRequest *request, const PgraftOutcome *obstacle)
{
	return obstacle->code == PGRAFT_OUTCOME_STATE &&
		   (request->kind == PGRAFT_REQUEST_TRANSFER || request->kind == PGRAFT_REQUEST_REMOVE_NODE);
}

static bool
is_removal_of(const PgraftRequest *request, int32_t node_id)
{
	return request->kind == PGRAFT_REQUEST_REMOVE_NODE && request->node_id == node_id;
}

/* The old leader and the original sender may both request one removal. A removal also cancels that node's addition. */
static bool
compatible(const PgraftRequest *request, const PgraftRequest *other)
{
	return is_removal_of(request, other->node_id) &&
		   (other->kind == PGRAFT_REQUEST_REMOVE_NODE || other->kind == PGRAFT_REQUEST_ADD_NODE);
}

static PgraftOutcome
busy_with(const PgraftRequest *other)
{
	const char *what = other->kind == PGRAFT_REQUEST_ADD_NODE	   ? "node %d is being added"
					   : other->kind == PGRAFT_REQUEST_REMOVE_NODE ? "node %d is being removed"
																   : "leadership is being transferred";
	char message[PGRAFT_MESSAGE_SIZE];

	snprintf(message, sizeof message, what, other->node_id);
	return pgraft_outcome(PGRAFT_OUTCOME_BUSY, "Try again when that is done.", "%s", message);
}

static const PgraftRequest *
in_the_way(const PgraftRequest *request)
{
	for (const PgraftDoing *other = all_doing; other < all_doing + PGRAFT_MAX_DOING; other++)
		if (other->state != PGRAFT_DOING_NONE && is_exclusive(other->request.kind) &&
			!compatible(request, &other->request))
			return &other->request;
	return NULL;
}

/* Also checks the running change, which outlives its job if the sender disconnects. */
static bool
is_busy(const PgraftRequest *request, PgraftOutcome *outcome)
{
	const PgraftChange *change = pgraft_membership_change();
	const PgraftRequest *other = in_the_way(request);
	PgraftRequest under_way = {0};

	if (other == NULL && change != NULL)
	{
		under_way.node_id = change->node_id;
		under_way.kind = change->kind == PGRAFT_CHANGE_ADD ? PGRAFT_REQUEST_ADD_NODE : PGRAFT_REQUEST_REMOVE_NODE;
		if (!compatible(request, &under_way))
			other = &under_way;
	}
	if (other != NULL)
		*outcome = busy_with(other);
	return other != NULL;
}

/* Is the request invalid, impossible, or in conflict with one in progress? */
static bool
is_refused(const PgraftRequest *request, PgraftOutcome *outcome)
{
	static PgraftMembershipView view;

	if (!pgraft_request_valid(request, outcome))
		return true;
	if (pgraft_transfer_is_under_way())
	{
		*outcome = busy_with(&(PgraftRequest){.kind = PGRAFT_REQUEST_TRANSFER});
		return true;
	}
	if (is_exclusive(request->kind) && is_busy(request, outcome))
		return true;
	if (!pgraft_leadership_is_certain())
		return false;
	pgraft_membership_view(&view);
	return !pgraft_request_possible(&view, request, outcome) && !may_wait(request, outcome);
}

/* ---- execution ---- */

static void
doing_move_to(PgraftDoing *doing, PgraftDoingState state)
{
	pgraft_check_move(doing_moves, doing->state, state, "go on with a request as the leader");
	doing->state = state;
}

static void
reply_to(int32_t from, uint64_t ticket, const PgraftOutcome *outcome)
{
	PgraftPeerMessage message = {.type = PGRAFT_PEER_OUTCOME, .seq = ticket};

	if (from == pgraft_config->self.node_id)
	{
		tell_this_server(from, ticket, outcome);
		return;
	}
	message.term = pgraft_raft_term();
	message.u.outcome = *outcome;
	pgraft_peers_send(from, &message);
}

static void
reply(PgraftDoing *doing, const PgraftOutcome *outcome)
{
	doing_move_to(doing, PGRAFT_DOING_NONE);
	reply_to(doing->from, doing->ticket, outcome);
}

/* If `committed` is false, the entry's fate is unknown. */
static void
doing_committed(uint64_t proposal, bool committed)
{
	PgraftOutcome outcome = done;

	if (committed)
		outcome.index = raft_last_applied(pgraft_raft());
	else
		outcome = pgraft_outcome(PGRAFT_OUTCOME_UNSURE, "Look at pgraft_get_config().",
								 "node %d lost leadership meanwhile, so that the change may or may not have been made",
								 pgraft_config->self.node_id);
	for (PgraftDoing *doing = all_doing; doing < all_doing + PGRAFT_MAX_DOING; doing++)
		if (doing->state == PGRAFT_DOING_PROPOSED && doing->proposal == proposal)
			reply(doing, &outcome);
}

static void
propose_for(PgraftDoing *doing)
{
	static PgraftEntry entry;
	const PgraftRequest *request = &doing->request;

	memset(&entry, 0, sizeof entry);
	if (request->kind == PGRAFT_REQUEST_SET_CONFIG)
	{
		entry.type = PGRAFT_ENTRY_CONFIG;
		strcpy(entry.u.config.key, request->key);
		strcpy(entry.u.config.value, request->value);
	}
	else
	{
		entry.type = PGRAFT_ENTRY_EVENT;
		entry.at_ms = request->at_ms;
		entry.term = request->term;
		entry.node_id = request->node_id;
		entry.u.event.type = request->event_type;
		snprintf(entry.u.event.detail, sizeof entry.u.event.detail, "%s", request->value);
	}
	doing_move_to(doing, PGRAFT_DOING_PROPOSED);
	doing->proposal = ++last_proposal;
	pgraft_log_propose(&entry, doing_committed, doing->proposal);
}

void
pgraft_leader_requests_begin(int32_t from, uint64_t ticket, const PgraftRequest *request)
{
	PgraftDoing *doing = all_doing;
	PgraftOutcome outcome = pgraft_outcome(PGRAFT_OUTCOME_NO_LEADER, "Try again in a moment.", "node %d does not lead",
										   pgraft_config->self.node_id);

	if (ticket == 0)
		return;
	if (!pgraft_raft_leads() || is_refused(request, &outcome))
	{
		reply_to(from, ticket, &outcome);
		return;
	}
	while (doing < all_doing + PGRAFT_MAX_DOING && doing->state != PGRAFT_DOING_NONE)
		doing++;
	if (doing == all_doing + PGRAFT_MAX_DOING)
	{
		outcome =
			pgraft_outcome(PGRAFT_OUTCOME_BUSY, "Try again in a moment.", "%d changes are under way", PGRAFT_MAX_DOING);
		reply_to(from, ticket, &outcome);
		return;
	}
	doing_move_to(doing, PGRAFT_DOING_WAITS);
	doing->from = from;
	doing->ticket = ticket;
	doing->request = *request;
	doing->since_ms = pgraft_now_ms();
	doing->stream = pgraft_peers_streams(from).from;
	doing_term = pgraft_raft_term();
	if (!is_exclusive(request->kind))
		propose_for(doing);
}

static void
begin_change(const PgraftRequest *request)
{
	PgraftChange change = {.node_id = request->node_id, .asked = true};

	change.kind = request->kind == PGRAFT_REQUEST_ADD_NODE ? PGRAFT_CHANGE_ADD : PGRAFT_CHANGE_REMOVE;
	change.deadline_ms = pgraft_now_ms() + PGRAFT_CONTACT_TIMEOUT_MS;
	strcpy(change.address, request->address);
	pgraft_membership_begin(&change);
}

/* Fails pending requests to add a node that is now being removed. */
static void
end_addition(int32_t node_id)
{
	PgraftOutcome outcome = pgraft_outcome(PGRAFT_OUTCOME_STATE, "", "node %d is being removed", node_id);

	for (PgraftDoing *doing = all_doing; doing < all_doing + PGRAFT_MAX_DOING; doing++)
	{
		if (doing->state != PGRAFT_DOING_NONE && doing->request.kind == PGRAFT_REQUEST_ADD_NODE &&
			doing->request.node_id == node_id)
			reply(doing, &outcome);
	}
}

/* Requires pgraft_membership_settled(). */
static void
doing_begin(PgraftDoing *doing)
{
	static PgraftMembershipView view;
	const PgraftRequest *request = &doing->request;
	PgraftOutcome outcome;
	int32_t candidate;

	pgraft_membership_view(&view);
	if (!pgraft_request_possible(&view, request, &outcome))
	{
		if (!may_wait(request, &outcome) || pgraft_now_ms() - doing->since_ms >= STREAM_PATIENCE_MS)
			reply(doing, &outcome);
		return;
	}
	doing_move_to(doing, PGRAFT_DOING_CHANGE);
	if (request->kind == PGRAFT_REQUEST_ADD_NODE ||
		(request->kind == PGRAFT_REQUEST_REMOVE_NODE && request->node_id != view.self))
	{
		if (request->kind == PGRAFT_REQUEST_REMOVE_NODE)
			end_addition(request->node_id);
		begin_change(request);
		return;
	}
	candidate = request->kind == PGRAFT_REQUEST_TRANSFER && request->node_id != 0 ? request->node_id
																				  : pgraft_best_candidate(&view);
	if (candidate != 0)
	{
		pgraft_transfer_begin(candidate);
		return;
	}
	outcome = pgraft_outcome(PGRAFT_OUTCOME_STATE, "Wait until another voter streams and has caught up.",
							 "node %d leads, and no other voter could take over", view.self);
	reply(doing, &outcome);
}

/* A duplicate of a running job shares its outcome. */
static bool
joins_another(const PgraftDoing *doing)
{
	for (const PgraftDoing *other = all_doing; other < all_doing + PGRAFT_MAX_DOING; other++)
		if (other != doing && other->state == PGRAFT_DOING_CHANGE && other->request.kind == doing->request.kind &&
			other->request.node_id == doing->request.node_id)
			return true;
	return false;
}

static void
give_up_waiting(PgraftDoing *doing)
{
	PgraftOutcome outcome;

	if (pgraft_membership_is_changing())
		outcome = pgraft_outcome(PGRAFT_OUTCOME_BUSY, "Try again when it is done.",
								 "another change of the members is under way");
	else
		outcome = pgraft_outcome(PGRAFT_OUTCOME_NO_LEADER, "Try again when it accepts writes.",
								 "node %d leads, but does not serve as the primary yet", pgraft_config->self.node_id);
	reply(doing, &outcome);
}

static void
wait_to_begin(PgraftDoing *doing)
{
	if (is_exclusive(doing->request.kind) && joins_another(doing))
		doing_move_to(doing, PGRAFT_DOING_CHANGE);
	else if (pgraft_membership_settled())
		doing_begin(doing);
	else if (pgraft_now_ms() - doing->since_ms >= BEGIN_DEADLINE_MS)
		give_up_waiting(doing);
}

void
pgraft_leader_requests_tick(void)
{
	bool same_term = pgraft_raft_leads() && doing_term == pgraft_raft_term();

	for (PgraftDoing *doing = all_doing; doing < all_doing + PGRAFT_MAX_DOING; doing++)
	{
		if (doing->state == PGRAFT_DOING_NONE)
			continue;
		if (!same_term || doing->stream != pgraft_peers_streams(doing->from).from)
			doing_move_to(doing, PGRAFT_DOING_NONE);
		else if (doing->state == PGRAFT_DOING_WAITS)
			wait_to_begin(doing);
	}
}

/* Called when a membership change has ended. */
static void
members_changed(const PgraftChange *change, const PgraftOutcome *outcome)
{
	PgraftRequestKind kind = change->kind == PGRAFT_CHANGE_ADD ? PGRAFT_REQUEST_ADD_NODE : PGRAFT_REQUEST_REMOVE_NODE;

	for (PgraftDoing *doing = all_doing; doing < all_doing + PGRAFT_MAX_DOING; doing++)
	{
		if (doing->state == PGRAFT_DOING_CHANGE && doing->request.kind == kind &&
			doing->request.node_id == change->node_id)
			reply(doing, outcome);
	}
}

/* Called when a transfer was aborted. */
static void
leadership_stayed(const PgraftOutcome *outcome)
{
	for (PgraftDoing *doing = all_doing; doing < all_doing + PGRAFT_MAX_DOING; doing++)
	{
		if (doing->state == PGRAFT_DOING_CHANGE && (doing->request.kind == PGRAFT_REQUEST_TRANSFER ||
													is_removal_of(&doing->request, pgraft_config->self.node_id)))
			reply(doing, outcome);
	}
}

void
pgraft_leader_requests_init(uv_loop_t *loop,
							void (*outcome)(int32_t leader, uint64_t ticket, const PgraftOutcome *outcome))
{
	tell_this_server = outcome;
	pgraft_membership_init(members_changed);
	pgraft_transfer_init(loop, leadership_stayed);
}
