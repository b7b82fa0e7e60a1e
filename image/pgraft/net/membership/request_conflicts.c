/*
 * request_conflicts.c
 *	  See leader_requests.h: what the leader refuses at once.
 */
#include <stdio.h>
#include <string.h>

#include "core/request_checks.h"
#include "net/membership/leader_requests.h"
#include "net/membership/membership.h"
#include "net/membership/transfer.h"
#include "net/raft/leadership.h"

bool
pgraft_request_is_exclusive(PgraftRequestKind kind)
{
	return kind == PGRAFT_REQUEST_ADD_NODE || kind == PGRAFT_REQUEST_REMOVE_NODE || kind == PGRAFT_REQUEST_TRANSFER;
}

/* Replication status lags slightly, so a request that needs a streaming standby waits briefly before it fails. */
bool
pgraft_request_may_wait(const PgraftRequest *request, const PgraftOutcome *obstacle)
{
	return obstacle->code == PGRAFT_OUTCOME_STATE &&
		   (request->kind == PGRAFT_REQUEST_TRANSFER || request->kind == PGRAFT_REQUEST_REMOVE_NODE);
}

static bool
conflict_is_removal_of(const PgraftRequest *request, int32_t node_id)
{
	return request->kind == PGRAFT_REQUEST_REMOVE_NODE && request->node_id == node_id;
}

/* The old leader and the original sender may both request one removal. A removal also cancels that node's addition. */
static bool
compatible(const PgraftRequest *request, const PgraftRequest *other)
{
	return conflict_is_removal_of(request, other->node_id) &&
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
in_the_way(const PgraftDoing *all, const PgraftRequest *request)
{
	for (const PgraftDoing *other = all; other < all + PGRAFT_MAX_DOING; other++)
		if (other->state != PGRAFT_DOING_NONE && pgraft_request_is_exclusive(other->request.kind) &&
			!compatible(request, &other->request))
			return &other->request;
	return NULL;
}

/* Also checks the running change, which outlives its job if the sender disconnects. */
static bool
is_busy(const PgraftDoing *all, const PgraftRequest *request, PgraftOutcome *outcome)
{
	const PgraftChange *change = pgraft_membership_change();
	const PgraftRequest *other = in_the_way(all, request);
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

bool
pgraft_request_refused(const PgraftDoing *all, const PgraftRequest *request, PgraftOutcome *outcome)
{
	static PgraftMembershipView view;

	if (!pgraft_request_valid(request, outcome))
		return true;
	if (pgraft_transfer_is_under_way())
	{
		*outcome = busy_with(&(PgraftRequest){.kind = PGRAFT_REQUEST_TRANSFER});
		return true;
	}
	if (pgraft_request_is_exclusive(request->kind) && is_busy(all, request, outcome))
		return true;
	if (!pgraft_leadership_is_certain())
		return false;
	pgraft_membership_view(&view);
	return !pgraft_request_possible(&view, request, outcome) && !pgraft_request_may_wait(request, outcome);
}
