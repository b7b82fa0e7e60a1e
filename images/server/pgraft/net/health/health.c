/*
 * health.c
 *	  See health.h. Collects the current health of the server and broadcasts role changes.
 */
#include <stdio.h>
#include <string.h>

#include "core/availability.h"
#include "net/clock.h"
#include "net/config.h"
#include "net/health/health_private.h"

#define EVENT_SIZE 512

static const PgraftRaftStatus *raft; /* NULL before the first update */
static const PgraftState *applied;
static PgraftHealth health;
static bool listening;
static uv_timer_t lease_end;
static PgraftOutage outage;
static int64_t safe_ms; /* when a failover was last safe, or else the first update */
static char last_event[EVENT_SIZE];

/* ---- current state ---- */

/* The leader's latest heartbeat in this term, or NULL. */
static const PgraftHeartbeat *
newest_heartbeat(void)
{
	return raft->leader_id != 0 && raft->heartbeat.term == raft->term ? &raft->heartbeat : NULL;
}

static const PgraftProgress *
find_progress(const PgraftHeartbeat *heartbeat, int32_t node_id)
{
	for (int i = 0; heartbeat != NULL && i < heartbeat->n_progress; i++)
		if (heartbeat->progress[i].node_id == node_id)
			return &heartbeat->progress[i];
	return NULL;
}

/* Followers learn about each other from the leader's heartbeat. */
static void
describe_member(const PgraftPeerStatus *peer, PgraftHealthMember *member)
{
	const PgraftProgress *progress = find_progress(newest_heartbeat(), peer->node_id);

	member->node_id = peer->node_id;
	memcpy(member->address, peer->address, sizeof member->address);
	member->voter = peer->voter;
	member->heard =
		peer->reachable || (raft->role != PGRAFT_RAFT_LEADER && progress != NULL && progress->heard_ms >= 0 &&
							progress->heard_ms < (int64_t) pgraft_config->election_timeout_ms);
	member->wants_rejoin = peer->report.wants_rejoin;
	member->lag_bytes = progress == NULL ? -1 : progress->lag_bytes;
}

/* A new primary reports itself without waiting for its next heartbeat. */
static int32_t
find_primary(void)
{
	const PgraftHeartbeat *heartbeat = newest_heartbeat();

	if (raft->role == PGRAFT_RAFT_LEADER && health.server.role == PGRAFT_ROLE_PRIMARY)
		return pgraft_config->self.node_id;
	return heartbeat != NULL && heartbeat->promotion_term == raft->term ? raft->leader_id : 0;
}

static void
describe_raft(void)
{
	const PgraftHeartbeat *heartbeat = newest_heartbeat();
	const int64_t lease_ms = raft->lease_until_ms - pgraft_now_ms();

	health.term = raft->term;
	health.leader_id = raft->leader_id;
	health.primary_id = find_primary();
	health.primary_lsn = heartbeat == NULL ? 0 : heartbeat->flush_lsn;
	health.quorum = raft->quorum;
	health.elections = raft->counters.elections;
	health.lease_ms = lease_ms > 0 ? lease_ms : 0;
	health.picture = raft->picture;
	health.n_members = raft->n_peers;
	for (int i = 0; i < raft->n_peers; i++)
		describe_member(&raft->peers[i], &health.members[i]);
}

/* ---- outage history ---- */

/*
 * When the primary was last known to serve clients: a majority acknowledged it, or this server heard from it. Returns 0
 * if there is no serving primary.
 */
static int64_t
served_ms(void)
{
	if (health.server.writable)
		return raft->lease_until_ms - (int64_t) pgraft_config->election_timeout_ms;
	for (int i = 0; i < raft->n_peers; i++)
		if (raft->peers[i].node_id == health.primary_id && health.primary_id != health.node_id)
			return raft->peers[i].last_seen_ms;
	return 0;
}

static void
track_outages(void)
{
	const int64_t now = pgraft_now_ms();

	health.now_ms = pgraft_wall_ms();
	if (safe_ms == 0 || pgraft_failover_obstacle(&health) == PGRAFT_FAILOVER_SAFE)
		safe_ms = now;
	pgraft_outage_update(&outage, health.server.writable, served_ms(), now, health.now_ms);
	health.unsafe_ms = now - safe_ms;
	health.outage_ms = outage.length_ms;
	health.outage_began_ms = outage.began_ms;
}

/* ---- role events ---- */

/* An expiring lease causes no I/O. This timer only wakes the loop, which then updates the health. */
static void
lease_ended(uv_timer_t *timer)
{
}

static void
await_lease_end(void)
{
	if (health.server.writable && !uv_is_active((const uv_handle_t *) &lease_end))
		uv_timer_start(&lease_end, lease_ended, (uint64_t) health.lease_ms + 1, 0);
}

static void
broadcast_role(void)
{
	char bytes[EVENT_SIZE];
	PgraftText event;

	pgraft_text_begin(&event, bytes, sizeof bytes);
	pgraft_write_role_event(&event, &health);
	if (strcmp(bytes, last_event) == 0)
		return;
	strcpy(last_event, bytes);
	pgraft_http_broadcast(&event);
}

/* ---- interface ---- */

const PgraftHealth *
pgraft_health_now(void)
{
	health.name = pgraft_config->self.name;
	health.node_id = pgraft_config->self.node_id;
	health.report_replica = pgraft_config->report_replica;
	health.system_identifier = pgraft_config->system_identifier;
	health.state = applied;
	memset(&health.server, 0, sizeof health.server);
	if (pgraft_config->hooks.describe_server != NULL)
		pgraft_config->hooks.describe_server(&health.server);
	describe_raft();
	track_outages();
	broadcast_role();
	await_lease_end();
	return &health;
}

void
pgraft_health_measure(void)
{
	health.gauges = pgraft_read_gauges();
}

void
pgraft_health_update(const PgraftRaftStatus *status, const PgraftState *state)
{
	raft = status;
	applied = state;
	if (listening)
		pgraft_health_now();
}

void
pgraft_health_begin(uv_loop_t *loop)
{
	const PgraftConsensusConfig *config = pgraft_config;
	const char *why;
	char message[256];

	if (config->health_port == 0)
		return;
	uv_timer_init(loop, &lease_end);
	listening = pgraft_http_begin(loop, config->health_host, config->health_port, &why);
	if (listening)
		return;
	snprintf(message, sizeof message, "the HTTP health endpoints are disabled: could not listen on %s:%u: %s",
			 config->health_host, config->health_port, why);
	config->hooks.warn(message);
}

void
pgraft_health_end(void)
{
	if (!listening)
		return;
	listening = false;
	pgraft_http_end();
}
