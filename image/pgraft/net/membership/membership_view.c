/*
 * membership_view.c
 *	  See membership.h: what the leader knows, and remembers for repairs.
 */
#include <stdio.h>
#include <string.h>

#include "net/clock.h"
#include "net/config.h"
#include "net/membership/membership_private.h"
#include "net/membership/transfer.h"
#include "net/peers/heartbeat.h"
#include "net/peers/peers.h"
#include "net/peers/presence.h"
#include "net/raft/group.h"
#include "net/raft/leadership.h"
#include "net/raft/log.h"
#include "net/raft/raft_node.h"

#define FRESH_MS 3000

PgraftMembership pgraft_membership;

bool
pgraft_membership_settled(void)
{
	const PgraftMembership *m = &pgraft_membership;
	const PgraftHeartbeat *heartbeat = pgraft_heartbeat_newest();

	return pgraft_leadership_is_certain() && heartbeat != NULL && heartbeat->promotion_term == pgraft_raft_term() &&
		   !pgraft_raft_configuration_changes() &&
		   raft_last_applied(pgraft_raft()) >= pgraft_raft_configuration_index() && pgraft_transfer_lets_change() &&
		   !m->changing && !m->forgetting;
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
}

static void
view_seen(int32_t id, PgraftSeen *seen)
{
	int64_t age_ms = 0;
	const PgraftPresence *presence = pgraft_presence_of(id, &age_ms);
	int64_t orphan_since_ms = pgraft_membership.orphan_since_ms[id];

	strcpy(seen->address, pgraft_peers_address(id));
	if (seen->address[0] == '\0')
		snprintf(seen->refusal, sizeof seen->refusal, "%s", pgraft_peers_failure(id));
	strcpy(seen->advertised, pgraft_presence_advertised(id));
	seen->orphaned_ms = orphan_since_ms == 0 ? 0 : pgraft_now_ms() - orphan_since_ms;
	if (presence == NULL || age_ms > FRESH_MS)
		return;
	seen->fresh = true;
	seen->formed = presence->formed;
	seen->same_group = presence->group_id[0] == '\0' || strcmp(presence->group_id, pgraft_group_id()) == 0;
	seen->system_identifier = presence->system_identifier;
	strcpy(seen->incarnation, presence->incarnation);
}

void
pgraft_membership_view(PgraftMembershipView *view)
{
	const struct raft_configuration *configuration = pgraft_raft_configuration();
	const PgraftMembership *m = &pgraft_membership;

	memset(view, 0, sizeof *view);
	view->now_ms = pgraft_now_ms();
	view->self = pgraft_config->self.node_id;
	view->system_identifier = pgraft_config->system_identifier;
	view->settled = pgraft_membership_settled();
	view->quorum = pgraft_raft_quorum();
	view->configuration_index = pgraft_raft_configuration_index();
	if (m->term == pgraft_raft_term() && m->reached.ticket != 0)
	{
		view->barrier_index = m->reached.configuration_index;
		view->barrier_node = m->reached.node_id;
	}
	for (unsigned i = 0; i < configuration->n && i < PGRAFT_MAX_NODES; i++)
		view_server(&configuration->servers[i], &view->servers[view->n_servers++]);
	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
		view_seen(id, &view->seen[id]);
	view->state = pgraft_log_state();
}

/* A server that was removed for losing its state will be added again. Only the leader stays connected to it. */
static void
keep_in_touch(int32_t node_id, bool orphan)
{
	PgraftMembership *m = &pgraft_membership;

	if (orphan && pgraft_raft_leads())
	{
		if (!m->change.asked || m->change.node_id != node_id)
			pgraft_presence_meet(node_id, m->addresses[node_id]);
		m->in_touch[node_id] = true;
	}
	else if (m->in_touch[node_id])
	{
		pgraft_presence_forget(node_id);
		m->in_touch[node_id] = false;
	}
}

void
pgraft_membership_watch(void)
{
	PgraftMembership *m = &pgraft_membership;

	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
	{
		const struct raft_server *server = pgraft_raft_server(id);
		bool orphan = server == NULL && pgraft_state_member(pgraft_log_state(), id) != NULL;

		if (server != NULL)
			snprintf(m->addresses[id], PGRAFT_ADDRESS_SIZE, "%s", server->address);
		if (!orphan)
			m->orphan_since_ms[id] = 0;
		else if (m->orphan_since_ms[id] == 0)
			m->orphan_since_ms[id] = pgraft_now_ms();
		keep_in_touch(id, orphan);
	}
}
