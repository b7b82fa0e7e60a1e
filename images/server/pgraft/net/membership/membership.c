/*
 * membership.c
 *	  See membership.h.
 */
#include "net/membership/membership.h"

#include <stdio.h>
#include <string.h>

#include "net/clock.h"
#include "net/config.h"
#include "net/membership/transfer.h"
#include "net/peers/heartbeat.h"
#include "net/peers/peers.h"
#include "net/peers/picture.h"
#include "net/peers/presence.h"
#include "net/raft/group.h"
#include "net/raft/leadership.h"
#include "net/raft/log.h"
#include "net/raft/raft_node.h"

#define FRESH_MS		3000
#define INVITE_AGAIN_MS 500
#define TRY_AGAIN_MS	1000

static struct
{
	uint64_t term;		   /* the term that this state belongs to */
	PgraftChange change;   /* the requested change; repairs are derived in each iteration */
	bool changing;		   /* libraft holds raft_change */
	PgraftStep submitted;  /* the step that raft_change carries */
	bool forgetting;	   /* a REMOVED entry is waiting to be committed */
	int64_t failed_ms;	   /* when the last step failed; 0: it succeeded */
	uint64_t last_ticket;  /* of barriers */
	PgraftBarrier wanted;  /* ticket 0: none */
	PgraftBarrier reached; /* ticket 0: none */
	/* By node id: since when it is in the state but not in the configuration, or 0. */
	int64_t orphan_since_ms[PGRAFT_MAX_NODES + 1];
	char addresses[PGRAFT_MAX_NODES + 1][PGRAFT_ADDRESS_SIZE]; /* each id's last address in the configuration */
	bool contacted[PGRAFT_MAX_NODES + 1];
	int64_t invited_ms[PGRAFT_MAX_NODES + 1];
	struct raft_change raft_change;
} membership;

static void (*on_ended)(const PgraftChange *change, const PgraftOutcome *outcome);

/* ---- the leader's view ---- */

bool
pgraft_membership_settled(void)
{
	const PgraftHeartbeat *heartbeat = pgraft_heartbeat_newest();

	return pgraft_leadership_is_certain() && heartbeat != NULL && heartbeat->promotion_term == pgraft_raft_term() &&
		   !pgraft_raft_configuration_pending() &&
		   raft_last_applied(pgraft_raft()) >= pgraft_raft_configuration_index() && pgraft_transfer_allows_changes() &&
		   !membership.changing && !membership.forgetting;
}

static PgraftMemberRole
role_of(int raft_role)
{
	return raft_role == RAFT_VOTER ? PGRAFT_VOTER : raft_role == RAFT_STANDBY ? PGRAFT_STANDBY : PGRAFT_LEARNER;
}

static int64_t
member_lag(int32_t node_id)
{
	const PgraftHeartbeat *heartbeat = pgraft_heartbeat_newest();

	for (int i = 0; heartbeat != NULL && i < heartbeat->n_progress; i++)
		if (heartbeat->progress[i].node_id == node_id)
			return heartbeat->progress[i].lag_bytes;
	return -1;
}

static void
view_server(const struct raft_server *from, PgraftServer *server)
{
	int32_t id = (int32_t) from->id;

	server->node_id = id;
	snprintf(server->address, sizeof server->address, "%s", from->address);
	server->role = role_of(from->role);
	server->reachable = id == pgraft_config->self.node_id || pgraft_raft_heard_lately(id);
	server->match_index = pgraft_raft_match_index(id);
	server->lag_bytes = member_lag(id);
	server->wants_rejoin = pgraft_heartbeat_report_of(id)->wants_rejoin;
	server->hung = pgraft_picture_is_hung(id);
}

static void
view_seen(int32_t id, PgraftSeen *seen)
{
	int64_t age_ms = 0;
	const PgraftPresence *presence = pgraft_presence_of(id, &age_ms);
	int64_t orphan_since_ms = membership.orphan_since_ms[id];

	strcpy(seen->address, pgraft_peers_address(id));
	if (seen->address[0] == '\0')
		snprintf(seen->refusal, sizeof seen->refusal, "%s", pgraft_peers_failure(id));
	strcpy(seen->advertised, pgraft_presence_advertised(id));
	seen->orphaned_ms = orphan_since_ms == 0 ? 0 : pgraft_now_ms() - orphan_since_ms;
	if (presence == NULL || age_ms > FRESH_MS)
		return;
	seen->fresh = true;
	seen->formed = presence->formed;
	seen->report_replica = presence->report_replica;
	seen->same_group = presence->group_id[0] == '\0' || strcmp(presence->group_id, pgraft_group_id()) == 0;
	seen->system_identifier = presence->system_identifier;
	strcpy(seen->incarnation, presence->incarnation);
}

void
pgraft_membership_view(PgraftMembershipView *view)
{
	const struct raft_configuration *configuration = pgraft_raft_configuration();

	memset(view, 0, sizeof *view);
	view->now_ms = pgraft_now_ms();
	view->self = pgraft_config->self.node_id;
	view->system_identifier = pgraft_config->system_identifier;
	view->settled = pgraft_membership_settled();
	view->quorum = pgraft_raft_quorum();
	view->configuration_index = pgraft_raft_configuration_index();
	if (membership.term == pgraft_raft_term() && membership.reached.ticket != 0)
	{
		view->barrier_index = membership.reached.configuration_index;
		view->barrier_node = membership.reached.node_id;
	}
	for (unsigned i = 0; i < configuration->n && i < PGRAFT_MAX_NODES; i++)
		view_server(&configuration->servers[i], &view->servers[view->n_servers++]);
	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
		view_seen(id, &view->seen[id]);
	view->state = pgraft_log_state();
}

/* A server that was removed for losing its state will be added again. Only the leader stays connected to it. */
static void
contact_orphan(int32_t node_id, bool orphan)
{
	if (orphan && pgraft_raft_leads())
	{
		if (!membership.change.asked || membership.change.node_id != node_id)
			pgraft_presence_contact(node_id, membership.addresses[node_id]);
		membership.contacted[node_id] = true;
	}
	else if (membership.contacted[node_id])
	{
		pgraft_presence_forget(node_id);
		membership.contacted[node_id] = false;
	}
}

void
pgraft_membership_watch(void)
{
	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
	{
		const struct raft_server *server = pgraft_raft_server(id);
		bool orphan = server == NULL && pgraft_state_member(pgraft_log_state(), id) != NULL;

		if (server != NULL)
			snprintf(membership.addresses[id], PGRAFT_ADDRESS_SIZE, "%s", server->address);
		if (!orphan)
			membership.orphan_since_ms[id] = 0;
		else if (membership.orphan_since_ms[id] == 0)
			membership.orphan_since_ms[id] = pgraft_now_ms();
		contact_orphan(id, orphan);
	}
}

/* ---- steps ---- */

static void
forgotten(uint64_t unused, bool committed)
{
	membership.forgetting = false;
}

static void
forget_member(int32_t node_id)
{
	static PgraftEntry entry;

	memset(&entry, 0, sizeof entry);
	entry.type = PGRAFT_ENTRY_REMOVED;
	entry.node_id = node_id;
	membership.forgetting = true;
	pgraft_log_propose(&entry, forgotten, 0);
}

static void
note_new_voter(int32_t node_id)
{
	static PgraftEntry entry;

	memset(&entry, 0, sizeof entry);
	entry.type = PGRAFT_ENTRY_EVENT;
	entry.node_id = node_id;
	entry.at_ms = pgraft_wall_ms();
	entry.term = pgraft_raft_term();
	entry.u.event.type = PGRAFT_EVENT_MEMBER_ADDED;
	snprintf(entry.u.event.detail, sizeof entry.u.event.detail, "node %d is a voter", node_id);
	pgraft_log_propose(&entry, NULL, 0);
}

static const char *
done_text(void)
{
	switch (membership.submitted.kind)
	{
		case PGRAFT_STEP_ADD:
			return "is added, without a vote until it has caught up";
		case PGRAFT_STEP_ASSIGN_STANDBY:
			return "gets the Raft log";
		case PGRAFT_STEP_ASSIGN_VOTER:
			return "is a voter";
		default:
			return membership.change.asked && membership.change.kind == PGRAFT_CHANGE_REMOVE
					   ? "is removed from the cluster"
					   : "has lost its state: it is removed, to be added again";
	}
}

/* libraft has released raft_change. If status is not 0, the change may or may not be committed. */
static void
changed(struct raft_change *unused, int status)
{
	membership.changing = false;
	membership.failed_ms = status == 0 ? 0 : pgraft_now_ms();
	if (status != 0)
	{
		pgraft_logf("node %d could not be changed in the configuration: %s", membership.submitted.node_id,
					raft_strerror(status));
		return;
	}
	pgraft_logf("node %d %s", membership.submitted.node_id, done_text());
	if (membership.submitted.kind == PGRAFT_STEP_ASSIGN_VOTER)
		note_new_voter(membership.submitted.node_id);
}

static int
submit_step(const PgraftStep *step, const char *address)
{
	struct raft_change *raft_change = &membership.raft_change;
	raft_id id = (raft_id) step->node_id;

	switch (step->kind)
	{
		case PGRAFT_STEP_ADD:
			return raft_add(pgraft_raft(), raft_change, id, address, changed);
		case PGRAFT_STEP_ASSIGN_STANDBY:
			return raft_assign(pgraft_raft(), raft_change, id, RAFT_STANDBY, changed);
		case PGRAFT_STEP_ASSIGN_VOTER:
			return raft_assign(pgraft_raft(), raft_change, id, RAFT_VOTER, changed);
		default:
			return raft_remove(pgraft_raft(), raft_change, id, changed);
	}
}

/* Sets `changing` first, because libraft may call back immediately. */
static void
change_configuration(const PgraftStep *step, const char *address)
{
	int rc;

	membership.changing = true;
	membership.submitted = *step;
	rc = submit_step(step, address);
	if (rc == 0)
		return;
	membership.changing = false;
	membership.failed_ms = pgraft_now_ms();
	pgraft_logf("node %d could not be changed in the configuration: %s", step->node_id, raft_strerror(rc));
}

static void
want_barrier(int32_t newcomer)
{
	uint64_t index = pgraft_raft_configuration_index();

	if (membership.wanted.ticket != 0 && membership.wanted.configuration_index == index &&
		membership.wanted.node_id == newcomer)
		return;

	/* Start from the wall clock, so that tickets exceed those of a previous worker. */
	membership.last_ticket = membership.last_ticket == 0 ? (uint64_t) pgraft_wall_ms() : membership.last_ticket + 1;
	membership.wanted =
		(PgraftBarrier){.ticket = membership.last_ticket, .configuration_index = index, .node_id = newcomer};
	pgraft_config->hooks.want_barrier(&membership.wanted);
}

void
pgraft_membership_barrier_reached(uint64_t ticket)
{
	if (ticket != 0 && ticket == membership.wanted.ticket)
		membership.reached = membership.wanted;
}

static void
invite(const PgraftMembershipView *view, int32_t node_id)
{
	int64_t *invited_ms = &membership.invited_ms[node_id];

	if (*invited_ms != 0 && view->now_ms - *invited_ms < INVITE_AGAIN_MS)
		return;
	*invited_ms = view->now_ms;
	pgraft_presence_invite(node_id, view->configuration_index, view->seen[node_id].incarnation);
}

static void
finish_change(const PgraftOutcome *outcome)
{
	PgraftChange change = membership.change;

	if (!change.asked)
		return;
	pgraft_presence_forget(change.node_id);
	memset(&membership.change, 0, sizeof membership.change);
	on_ended(&change, outcome);
}

static void
take_step(const PgraftMembershipView *view, const PgraftChange *change, const PgraftStep *step)
{
	PgraftOutcome done = {.code = PGRAFT_OUTCOME_DONE, .index = raft_last_applied(pgraft_raft())};

	switch (step->kind)
	{
		case PGRAFT_STEP_NONE:
			break;
		case PGRAFT_STEP_CONNECT:
			pgraft_presence_contact(step->node_id, change->address);
			break;
		case PGRAFT_STEP_FORGET_MEMBER:
			forget_member(step->node_id);
			break;
		case PGRAFT_STEP_INVITE:
			invite(view, step->node_id);
			break;
		case PGRAFT_STEP_WANT_BARRIER:
			want_barrier(step->node_id);
			break;
		case PGRAFT_STEP_ADD:
			if (pgraft_state_member(pgraft_log_state(), step->node_id) != NULL)
				forget_member(step->node_id);
			change_configuration(step, change->address);
			break;
		case PGRAFT_STEP_ASSIGN_STANDBY:
		case PGRAFT_STEP_ASSIGN_VOTER:
		case PGRAFT_STEP_REMOVE:
			change_configuration(step, "");
			break;
		case PGRAFT_STEP_DONE:
			finish_change(&done);
			break;
		case PGRAFT_STEP_FAIL:
			finish_change(&step->outcome);
			break;
	}
}

/*
 * Drops the work of an older term: another leader finishes it, or a repair finds it. Requests that libraft still holds
 * stay marked.
 */
static void
begin_term(uint64_t term)
{
	if (membership.term == term)
		return;
	membership.term = term;
	membership.failed_ms = 0;
	memset(&membership.change, 0, sizeof membership.change);
	memset(&membership.wanted, 0, sizeof membership.wanted);
	memset(&membership.reached, 0, sizeof membership.reached);
	memset(membership.invited_ms, 0, sizeof membership.invited_ms);
}

void
pgraft_membership_tick(void)
{
	static PgraftMembershipView view;
	PgraftChange change;
	PgraftStep step;
	int64_t now = pgraft_now_ms();

	begin_term(pgraft_raft_term());
	if (!pgraft_membership_settled() || (membership.failed_ms != 0 && now - membership.failed_ms < TRY_AGAIN_MS))
		return;
	pgraft_membership_view(&view);
	change = membership.change.asked ? membership.change : pgraft_membership_repair(&view);
	if (change.asked && view.seen[change.node_id].fresh && pgraft_view_server(&view, change.node_id) != NULL)
		membership.change.deadline_ms = change.deadline_ms = now + PGRAFT_CONTACT_TIMEOUT_MS;
	step = pgraft_membership_step(&view, &change);
	take_step(&view, &change, &step);
}

void
pgraft_membership_begin(const PgraftChange *change)
{
	begin_term(pgraft_raft_term());
	membership.change = *change;
}

const PgraftChange *
pgraft_membership_change(void)
{
	return membership.change.asked && membership.term == pgraft_raft_term() ? &membership.change : NULL;
}

bool
pgraft_membership_is_changing(void)
{
	return membership.changing || pgraft_raft_configuration_pending();
}

void
pgraft_membership_init(void (*ended)(const PgraftChange *change, const PgraftOutcome *outcome))
{
	on_ended = ended;
}
