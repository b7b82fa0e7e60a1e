/*
 * presence.c
 *	  See presence.h.
 */
#include "net/peers/presence.h"

#include <stdio.h>
#include <string.h>

#include "net/clock.h"
#include "net/config.h"
#include "net/peers/peers.h"
#include "net/peers/recall.h"
#include "net/raft/group.h"
#include "net/raft/raft_node.h"
#include "net/raft/succession.h"

#define REPEAT_MS 1000

/* The arrays are indexed by node id. */
static struct
{
	uv_timer_t timer;
	void (*removed)(void);
	PgraftPresence announced; /* this server's last announcement */
	PgraftPresence heard[PGRAFT_MAX_NODES + 1];
	int64_t heard_ms[PGRAFT_MAX_NODES + 1];					 /* 0: nothing since it connected */
	char pending[PGRAFT_MAX_NODES + 1][PGRAFT_ADDRESS_SIZE]; /* advertised addresses, or "" */
	char known[PGRAFT_MAX_NODES + 1][PGRAFT_ADDRESS_SIZE];	 /* addresses of known peers, or "" */
} presences;

/* ---- which servers to connect to ---- */

void
pgraft_presence_pending(int32_t node_id, const char *address)
{
	if (pgraft_peer_id_valid(node_id))
		snprintf(presences.pending[node_id], PGRAFT_ADDRESS_SIZE, "%s", address);
}

void
pgraft_presence_disconnected(int32_t node_id)
{
	if (pgraft_peers.from[node_id].stream == NULL)
		presences.heard_ms[node_id] = 0;
}

/*
 * Two servers must not stay connected only because each dials the other back. So a member does not dial back a pending
 * peer that has no Raft state, whereas a server without Raft state always dials back. A superseded server dials nobody,
 * because its id may be another server's by now.
 */
static bool
should_dial_back(int32_t node_id)
{
	if (pgraft_peers.from[node_id].stream == NULL || pgraft_is_superseded())
		return false;
	return !pgraft_raft_running() || presences.heard_ms[node_id] == 0 || presences.heard[node_id].formed;
}

const char *
pgraft_presence_address(int32_t node_id)
{
	if (presences.known[node_id][0] != '\0')
		return presences.known[node_id];
	return should_dial_back(node_id) ? presences.pending[node_id] : "";
}

const char *
pgraft_presence_advertised(int32_t node_id)
{
	return presences.pending[node_id];
}

void
pgraft_presence_contact(int32_t node_id, const char *address)
{
	if (pgraft_peer_id_valid(node_id))
		snprintf(presences.known[node_id], PGRAFT_ADDRESS_SIZE, "%s", address);
}

void
pgraft_presence_forget(int32_t node_id)
{
	pgraft_presence_contact(node_id, "");
}

/* ---- sending ---- */

static PgraftPresence
own_presence(void)
{
	PgraftPresence presence;

	memset(&presence, 0, sizeof presence);
	presence.formed = pgraft_raft_running();
	presence.report_replica = pgraft_config->report_replica;
	presence.configuration_index = pgraft_raft_running() ? pgraft_group_known_index() : 0;
	presence.system_identifier = pgraft_config->system_identifier;
	strcpy(presence.group_id, pgraft_group_id());
	strcpy(presence.incarnation, pgraft_config->self.incarnation);
	return presence;
}

static bool
is_same(const PgraftPresence *a, const PgraftPresence *b)
{
	return a->formed == b->formed && a->configuration_index == b->configuration_index &&
		   strcmp(a->group_id, b->group_id) == 0;
}

static void
announce_to(int32_t node_id)
{
	PgraftPeerMessage message = {.type = PGRAFT_PEER_PRESENT};

	message.term = pgraft_raft_term();
	message.u.presence = own_presence();
	pgraft_peers_send(node_id, &message);
}

static void
announce_to_all(void)
{
	presences.announced = own_presence();
	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
		announce_to(id);
}

static void
repeat_due(uv_timer_t *timer)
{
	announce_to_all();
}

void
pgraft_presence_connected(int32_t node_id)
{
	announce_to(node_id);
}

static void
notify(PgraftPeerMessageType type, int32_t node_id, uint64_t index, const char *incarnation)
{
	PgraftPeerMessage message = {.type = type};

	message.term = pgraft_raft_term();
	message.u.notice.index = index;
	snprintf(message.u.notice.group_id, sizeof message.u.notice.group_id, "%s", pgraft_group_id());
	snprintf(message.u.notice.incarnation, sizeof message.u.notice.incarnation, "%s", incarnation);
	pgraft_peers_send(node_id, &message);
}

void
pgraft_presence_invite(int32_t node_id, uint64_t index, const char *incarnation)
{
	notify(PGRAFT_PEER_INVITE, node_id, index, incarnation);
}

/* ---- receiving ---- */

static bool
is_own_group(const char *group_id)
{
	return group_id[0] != '\0' && strcmp(group_id, pgraft_group_id()) == 0;
}

static void
handle_presence(int32_t from, const PgraftPresence *presence)
{
	presences.heard[from] = *presence;
	presences.heard_ms[from] = pgraft_now_ms();
	if (presence->formed && is_own_group(presence->group_id) && pgraft_group_is_certain() &&
		pgraft_raft_server(pgraft_config->self.node_id) != NULL && pgraft_raft_server(from) == NULL &&
		pgraft_raft_configuration_index() > presence->configuration_index)
		notify(PGRAFT_PEER_REMOVED, from, pgraft_raft_configuration_index(), "");
}

static void
reply_with_lineage(int32_t from, const PgraftPresence *presence)
{
	const PgraftLineage *news = pgraft_succession_news(pgraft_group_id(), presence->group_id);

	if (news != NULL)
		pgraft_peers_reply(from, &(PgraftPeerMessage){.type = PGRAFT_PEER_LINEAGE, .u.lineage = *news});
}

/* Does not return. The next start finds the marker, clears the state and waits to be added. */
static void
discard_state(const char *why)
{
	pgraft_group_discard();
	presences.removed();
	pgraft_transport_flush(pgraft_peers.config.transport);
	pgraft_config->hooks.fatal(why);
}

static void
invited(const PgraftMembershipNotice *invitation)
{
	if (!pgraft_raft_running() && !pgraft_is_superseded() &&
		strcmp(invitation->incarnation, pgraft_config->self.incarnation) == 0)
		pgraft_group_join(invitation);
}

static void
removed(const PgraftMembershipNotice *notice)
{
	if (pgraft_raft_running() && is_own_group(notice->group_id) && notice->index > pgraft_group_known_index())
		discard_state("this server was removed from its cluster while it was away: it clears its Raft state and waits "
					  "to be added");
}

void
pgraft_presence_receive(int32_t from, const PgraftPeerMessage *message)
{
	if (message->type == PGRAFT_PEER_PRESENT)
	{
		handle_presence(from, &message->u.presence);
		reply_with_lineage(from, &message->u.presence);
		pgraft_recall_ask(from, message);
	}
	else if (message->type == PGRAFT_PEER_LINEAGE)
		pgraft_succession_learn(pgraft_group_id(), from, &message->u.lineage);
	else if (message->type == PGRAFT_PEER_INVITE)
		invited(&message->u.notice);
	else
		removed(&message->u.notice);
}

const PgraftPresence *
pgraft_presence_of(int32_t node_id, int64_t *age_ms)
{
	if (!pgraft_peer_id_valid(node_id) || presences.heard_ms[node_id] == 0)
		return NULL;
	*age_ms = pgraft_now_ms() - presences.heard_ms[node_id];
	return &presences.heard[node_id];
}

bool
pgraft_presence_admits(int32_t node_id)
{
	int64_t age_ms;
	const PgraftPresence *presence = pgraft_presence_of(node_id, &age_ms);
	const char *own = pgraft_group_id();

	if (presence == NULL)
		return pgraft_raft_configuration()->n == 0 || pgraft_raft_server(node_id) != NULL;
	if (presence->group_id[0] == '\0')
		return own[0] == '\0' || pgraft_raft_server(node_id) != NULL;
	return own[0] == '\0' || strcmp(presence->group_id, own) == 0;
}

bool
pgraft_presence_counts(int32_t node_id)
{
	return pgraft_presence_admits(node_id) && pgraft_recall_admits(node_id);
}

void
pgraft_presence_greeted(const PgraftIdentity *peer)
{
	int64_t age_ms;
	const PgraftPresence *presence = pgraft_presence_of(peer->node_id, &age_ms);

	if (presence == NULL || strcmp(presence->incarnation, peer->incarnation) != 0)
		pgraft_recall_doubt(peer->node_id);
}

/* ---- each iteration of the loop ---- */

void
pgraft_presence_tick(void)
{
	PgraftPresence now;

	if (pgraft_group_is_certain() && pgraft_raft_server(pgraft_config->self.node_id) == NULL)
		discard_state("this server was removed from its cluster: it clears its Raft state and waits to be added");
	now = own_presence();
	if (!is_same(&now, &presences.announced))
		announce_to_all();
}

void
pgraft_presence_init(uv_loop_t *loop, void (*removed)(void))
{
	presences.removed = removed;
	uv_timer_init(loop, &presences.timer);
	uv_timer_start(&presences.timer, repeat_due, REPEAT_MS, REPEAT_MS);
}
