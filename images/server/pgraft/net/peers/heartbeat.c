/*
 * heartbeat.c
 *	  See heartbeat.h.
 *
 * A new leader sends a heartbeat immediately, then one per interval. Followers acknowledge those from the known leader
 * of their term, and attach their report each time. They also send a new report as soon as they are connected to a
 * leader, so that a failover does not wait for the next heartbeat.
 */
#include "net/peers/heartbeat.h"

#include <string.h>

#include "core/lease.h"
#include "net/clock.h"
#include "net/config.h"
#include "net/peers/peers.h"
#include "net/raft/leadership.h"
#include "net/raft/raft_node.h"

static struct
{
	uv_timer_t timer; /* runs while this server leads */
	uint64_t term;
	int32_t leader_id;		  /* of that term, as far as known */
	int64_t leading_since_ms; /* 0: this server is not the leader */
	uint64_t seq;			  /* of the latest heartbeat */
	PgraftHeartbeat newest;	  /* sent or received; term 0: none */
	/* A heartbeat from early_from (0: none), which libraft does not know as the leader yet. */
	PgraftPeerMessage early;
	int32_t early_from;
	PgraftReport own_report;
	bool reported;								   /* own_report was sent to the leader */
	PgraftReport reports[PGRAFT_MAX_NODES + 1];	   /* leader only, by node id */
	int64_t acknowledged_ms[PGRAFT_MAX_NODES + 1]; /* leader: send time of the last acknowledged heartbeat */
	int64_t lease_until_ms;						   /* as published */
} heartbeat;

/* Fills in each member's Raft progress, which only the leader knows. The primary adds the WAL lag. */
static void
describe_progress(PgraftHeartbeat *heartbeat)
{
	const struct raft_configuration *configuration = pgraft_raft_configuration();
	int64_t now = pgraft_now_ms();

	heartbeat->commit_index = raft_commit_index(pgraft_raft());
	for (unsigned i = 0; i < configuration->n && i < PGRAFT_MAX_NODES; i++)
	{
		PgraftProgress *progress = &heartbeat->progress[heartbeat->n_progress++];
		int32_t id = (int32_t) configuration->servers[i].id;
		int64_t heard_ms = pgraft_raft_heard_ms(id);

		*progress = (PgraftProgress){
			.node_id = id, .match_index = pgraft_raft_match_index(id), .heard_ms = heard_ms == 0 ? -1 : now - heard_ms};
		progress->lag_bytes = -1;
		if (id == pgraft_config->self.node_id)
			progress->heard_ms = progress->lag_bytes = 0;
	}
}

static void
send_heartbeat(void)
{
	const struct raft_configuration *configuration = pgraft_raft_configuration();
	PgraftPeerMessage message = {.type = PGRAFT_PEER_HEARTBEAT, .term = heartbeat.term, .seq = ++heartbeat.seq};

	memset(&heartbeat.newest, 0, sizeof heartbeat.newest);
	describe_progress(&heartbeat.newest);
	pgraft_config->hooks.own_heartbeat(&heartbeat.newest);
	heartbeat.newest.term = heartbeat.term;
	message.u.heartbeat = heartbeat.newest;
	message.sent_at_ms = pgraft_now_ms();
	for (unsigned i = 0; i < configuration->n; i++)
		if (configuration->servers[i].id != (raft_id) pgraft_config->self.node_id)
			pgraft_peers_send((int32_t) configuration->servers[i].id, &message);
}

static void
heartbeat_due(uv_timer_t *timer)
{
	/* Leadership may have ended in this iteration of the loop already. */
	if (pgraft_raft_leads() && heartbeat.leading_since_ms != 0 && pgraft_raft_term() == heartbeat.term)
		send_heartbeat();
}

static void
acknowledge(int64_t sent_at_ms)
{
	PgraftPeerMessage message = {.type = PGRAFT_PEER_ACK, .term = heartbeat.term, .sent_at_ms = sent_at_ms};

	message.u.report = heartbeat.own_report;
	pgraft_peers_send(heartbeat.leader_id, &message);
}

static void
handle_heartbeat(int32_t from, const PgraftPeerMessage *message)
{
	if (from == pgraft_config->self.node_id)
		return;
	if (message->seq > heartbeat.seq)
	{
		heartbeat.seq = message->seq;
		heartbeat.newest = message->u.heartbeat;
	}
	acknowledge(message->sent_at_ms);
}

/* Ignores a timestamp that this server cannot have sent in this term. */
static void
handle_acknowledgement(int32_t from, const PgraftPeerMessage *message)
{
	if (heartbeat.leading_since_ms == 0 || message->term != heartbeat.term)
		return;
	if (message->sent_at_ms > heartbeat.acknowledged_ms[from] && message->sent_at_ms >= heartbeat.leading_since_ms &&
		message->sent_at_ms <= pgraft_now_ms())
		heartbeat.acknowledged_ms[from] = message->sent_at_ms;
	if (message->u.report.term == heartbeat.term)
		heartbeat.reports[from] = message->u.report;
}

/* Adopts libraft's term and leader, and resets the state of an older term. */
static void
follow_raft(void)
{
	int32_t leader = pgraft_raft_leader();

	if (heartbeat.term != pgraft_raft_term())
	{
		heartbeat.term = pgraft_raft_term();
		heartbeat.seq = 0;
		memset(&heartbeat.newest, 0, sizeof heartbeat.newest);
		memset(heartbeat.reports, 0, sizeof heartbeat.reports);
		memset(heartbeat.acknowledged_ms, 0, sizeof heartbeat.acknowledged_ms);
		heartbeat.leading_since_ms = 0;
		heartbeat.reported = false;
	}
	if (!pgraft_raft_leads())
		heartbeat.leading_since_ms = 0;
	if (heartbeat.leader_id != leader)
		heartbeat.reported = false;
	heartbeat.leader_id = leader;
}

/* A new leader's first heartbeat may overtake its first libraft message. Keep it until libraft knows the leader. */
static void
keep_early_heartbeat(int32_t from, const PgraftPeerMessage *message)
{
	heartbeat.early = *message;
	heartbeat.early_from = from;
}

static void
handle_early_heartbeat(void)
{
	if (heartbeat.early_from == 0 || heartbeat.early.term != heartbeat.term ||
		heartbeat.early_from != heartbeat.leader_id)
		return;
	handle_heartbeat(heartbeat.early_from, &heartbeat.early);
	heartbeat.early_from = 0;
}

void
pgraft_heartbeat_receive(int32_t from, const PgraftPeerMessage *message)
{
	follow_raft();
	if (message->type == PGRAFT_PEER_ACK)
		handle_acknowledgement(from, message);
	else if (message->term == heartbeat.term && from == heartbeat.leader_id)
		handle_heartbeat(from, message);
	else if (message->term >= heartbeat.term)
		keep_early_heartbeat(from, message);
}

void
pgraft_heartbeat_connected(int32_t node_id)
{
	if (node_id == heartbeat.leader_id)
		heartbeat.reported = false;
}

static void
heartbeat_begin(void)
{
	heartbeat.leading_since_ms = pgraft_now_ms();
	send_heartbeat();
	uv_timer_start(&heartbeat.timer, heartbeat_due, pgraft_config->heartbeat_interval_ms,
				   pgraft_config->heartbeat_interval_ms);
}

/* Sends only a report of the current term. An older one waits until the role worker replaces it. */
static void
send_new_report(void)
{
	int32_t leader = heartbeat.leader_id;

	if (heartbeat.reported || !pgraft_peer_id_valid(leader) || leader == pgraft_config->self.node_id)
		return;
	if (heartbeat.own_report.term != heartbeat.term || pgraft_peers.to[leader].stream == NULL)
		return;
	acknowledge(0);
	heartbeat.reported = true;
}

/* ---- the lease ---- */

static int64_t
lease_until(void)
{
	const struct raft_configuration *configuration = pgraft_raft_configuration();
	int64_t acknowledged[PGRAFT_MAX_NODES];
	int n = 0;

	if (heartbeat.leading_since_ms == 0 || pgraft_leadership_term() != heartbeat.term)
		return 0;

	/* Re-elected while still the primary of an older term. Each term needs its own promotion (R17). */
	if (heartbeat.newest.promotion_term != 0 && heartbeat.newest.promotion_term != heartbeat.term)
		return 0;
	for (unsigned i = 0; i < configuration->n && n < PGRAFT_MAX_NODES; i++)
	{
		const struct raft_server *server = &configuration->servers[i];

		if (server->role != RAFT_VOTER)
			continue;
		if (server->id == (raft_id) pgraft_config->self.node_id)
			acknowledged[n++] = pgraft_now_ms();
		else
			acknowledged[n++] = server->id <= PGRAFT_MAX_NODES ? heartbeat.acknowledged_ms[server->id] : 0;
	}
	return pgraft_lease_until(acknowledged, n, (int64_t) pgraft_config->election_timeout_ms);
}

static void
publish_lease(void)
{
	int64_t until = lease_until();

	if (until == heartbeat.lease_until_ms)
		return;
	heartbeat.lease_until_ms = until;
	pgraft_config->hooks.publish_lease(until);
}

/* ---- interface ---- */

void
pgraft_heartbeat_tick(void)
{
	follow_raft();
	if (pgraft_raft_leads() && heartbeat.leading_since_ms == 0)
		heartbeat_begin();
	else if (!pgraft_raft_leads())
		uv_timer_stop(&heartbeat.timer);
	handle_early_heartbeat();
	send_new_report();
	publish_lease();
}

const PgraftHeartbeat *
pgraft_heartbeat_newest(void)
{
	return heartbeat.term == pgraft_raft_term() ? &heartbeat.newest : NULL;
}

const PgraftReport *
pgraft_heartbeat_report_of(int32_t node_id)
{
	static const PgraftReport none;

	return pgraft_peer_id_valid(node_id) ? &heartbeat.reports[node_id] : &none;
}

int64_t
pgraft_heartbeat_acknowledged_ms(int32_t node_id)
{
	return heartbeat.acknowledged_ms[node_id];
}

/* Omits data from a term other than the status's. */
void
pgraft_heartbeat_describe(PgraftRaftStatus *status)
{
	if (heartbeat.term != status->term)
		return;
	status->heartbeat = heartbeat.newest;
	status->lease_until_ms = heartbeat.lease_until_ms;
	for (int i = 0; i < status->n_peers; i++)
	{
		PgraftPeerStatus *peer = &status->peers[i];

		if (peer->node_id == pgraft_config->self.node_id)
			peer->report = heartbeat.own_report.term == status->term ? heartbeat.own_report : (PgraftReport){0};
		else if (peer->node_id <= PGRAFT_MAX_NODES)
			peer->report = heartbeat.reports[peer->node_id];
	}
}

void
pgraft_heartbeat_report(const PgraftReport *report)
{
	if (pgraft_report_equal(report, &heartbeat.own_report))
		return;
	heartbeat.own_report = *report;
	heartbeat.reported = false;
}

void
pgraft_heartbeat_init(uv_loop_t *loop)
{
	uv_timer_init(loop, &heartbeat.timer);
}
