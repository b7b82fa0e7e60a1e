/*
 * health_json.c
 *	  The role event, and Patroni's JSON documents.  These have Patroni's keys, so that its clients can read them.
 */
#include "core/health.h"
#include "core/health_parts.h"

#include <inttypes.h>
#include <string.h>

/* /history lists this many of the newest promotions. */
#define HISTORY_SHOWN 100

const char *
pgraft_state_of_server(const PgraftServerFacts *server)
{
	if (!server->present)
		return "stopped";
	if (server->removed)
		return "removed";
	return server->running ? "running" : "starting";
}

static void
write_positions(PgraftText *text, const PgraftServerFacts *server)
{
	if (!server->in_recovery)
	{
		pgraft_text_add(text, ",\"xlog\":{\"location\":%" PRIu64 "}", server->written_lsn);
		return;
	}
	pgraft_text_add(
		text, ",\"xlog\":{\"received_location\":%" PRIu64 ",\"replayed_location\":%" PRIu64 ",\"replayed_timestamp\":",
		server->written_lsn, server->replayed_lsn);
	pgraft_text_add_time(text, server->replayed_at_ms);
	pgraft_text_add(text, ",\"paused\":%s}", server->replay_paused ? "true" : "false");
}

/* Falls back to the node id while the Raft log has no name for the member. */
void
pgraft_write_member_name(PgraftText *text, const PgraftHealth *health, int32_t node_id)
{
	const PgraftMember *member = pgraft_state_member(health->state, node_id);

	if (member == NULL)
		pgraft_text_add(text, "\"node%" PRId32 "\"", node_id);
	else
		pgraft_text_add_json(text, member->name);
}

static void
write_streams(PgraftText *text, const PgraftHealth *health)
{
	const char *separator = "";

	pgraft_text_add(text, ",\"replication\":[");
	for (int i = 0; i < health->n_members; i++)
	{
		const PgraftHealthMember *member = &health->members[i];

		if (member->node_id == health->node_id || member->lag_bytes < 0)
			continue;
		pgraft_text_add(text, "%s{\"application_name\":", separator);
		pgraft_write_member_name(text, health, member->node_id);
		pgraft_text_add(text, ",\"state\":\"streaming\",\"sync_state\":\"%s\"}", member->voter ? "quorum" : "async");
		separator = ",";
	}
	pgraft_text_add(text, "]");
}

static uint32_t
newest_timeline(const PgraftState *state)
{
	const PgraftPromotion *last = pgraft_state_last_record(state);

	return last == NULL ? 0 : last->timeline;
}

static void
write_server(PgraftText *text, const PgraftHealth *health)
{
	const PgraftServerFacts *server = &health->server;

	pgraft_text_add(text, ",\"postmaster_start_time\":");
	pgraft_text_add_time(text, server->started_ms);
	pgraft_text_add(text, ",\"role\":\"%s\",\"server_version\":%d",
					server->role == PGRAFT_ROLE_PRIMARY ? "primary" : "replica", server->version);
	write_positions(text, server);
	pgraft_text_add(text, ",\"timeline\":%" PRIu32, newest_timeline(health->state));
	if (server->role == PGRAFT_ROLE_PRIMARY)
		write_streams(text, health);
	if (health->primary_id == 0)
		pgraft_text_add(text, ",\"cluster_unlocked\":true");
	if (!health->state->failover_enabled)
		pgraft_text_add(text, ",\"pause\":true");
	pgraft_text_add(text, ",\"pgraft\":{\"role\":\"%s\",\"writable\":%s,\"term\":%" PRIu64 ",\"quorum\":%s}",
					pgraft_server_role_name(server->role), server->writable ? "true" : "false", health->term,
					health->quorum ? "true" : "false");
}

void
pgraft_write_status(PgraftText *text, const PgraftHealth *health)
{
	pgraft_text_add(text, "{\"state\":\"%s\"", pgraft_state_of_server(&health->server));
	if (health->server.present)
		write_server(text, health);
	pgraft_text_add(text, ",\"database_system_identifier\":\"%" PRIu64 "\",\"patroni\":{", health->system_identifier);
	if (health->server.present)
	{
		pgraft_text_add(text, "\"version\":");
		pgraft_text_add_json(text, health->server.extension_version);
		pgraft_text_add(text, ",\"scope\":");
		pgraft_text_add_json(text, health->state->cluster_name);
		pgraft_text_add(text, ",");
	}
	pgraft_text_add(text, "\"name\":");
	pgraft_text_add_json(text, health->name);
	pgraft_text_add(text, "}}\n");
}

static const char *
role_in_cluster(const PgraftHealth *health, const PgraftHealthMember *member)
{
	if (member->node_id == health->primary_id)
		return "leader";
	if (!member->voter)
		return "replica";
	return pgraft_health_waits_for_all(health) ? "sync_standby" : "quorum_standby";
}

static const char *
state_in_cluster(const PgraftHealth *health, const PgraftHealthMember *member)
{
	if (member->node_id == health->primary_id)
		return "running";
	if (member->lag_bytes >= 0)
		return "streaming";
	return member->heard ? "starting" : "unreachable";
}

static void
write_member(PgraftText *text, const PgraftHealth *health, const PgraftHealthMember *member)
{
	const PgraftMember *known = pgraft_state_member(health->state, member->node_id);
	const bool leads = member->node_id == health->primary_id;
	char host[PGRAFT_ADDRESS_SIZE];

	memcpy(host, member->address, sizeof host);
	host[strcspn(host, ":")] = '\0';
	pgraft_text_add(text, "{\"name\":");
	pgraft_write_member_name(text, health, member->node_id);
	pgraft_text_add(text, ",\"role\":\"%s\",\"state\":\"%s\",\"host\":", role_in_cluster(health, member),
					state_in_cluster(health, member));
	pgraft_text_add_json(text, host);
	if (known != NULL)
		pgraft_text_add(text, ",\"port\":%u", known->postgres_port);

	/* A streaming member is on the newest timeline.  The timeline of any other is unknown. */
	if (leads || member->lag_bytes >= 0)
		pgraft_text_add(text, ",\"timeline\":%" PRIu32, newest_timeline(health->state));
	if (!leads && member->lag_bytes >= 0)
		pgraft_text_add(text, ",\"lag\":%" PRId64, member->lag_bytes);
	else if (!leads)
		pgraft_text_add(text, ",\"lag\":\"unknown\"");
	pgraft_text_add(text, "}");
}

void
pgraft_write_cluster(PgraftText *text, const PgraftHealth *health)
{
	pgraft_text_add(text, "{\"members\":[");
	for (int i = 0; i < health->n_members; i++)
	{
		pgraft_text_add(text, "%s", i == 0 ? "" : ",");
		write_member(text, health, &health->members[i]);
	}
	pgraft_text_add(text, "],\"scope\":");
	pgraft_text_add_json(text, health->state->cluster_name);
	pgraft_text_add(text, "%s}\n", health->state->failover_enabled ? "" : ",\"pause\":true");
}

/* Returns 0 if the event is no longer kept. */
static int64_t
promoted_at_ms(const PgraftState *state, uint64_t term)
{
	for (int i = state->n_events - 1; i >= 0; i--)
		if (state->events[i].type == PGRAFT_EVENT_PROMOTED && state->events[i].term == term)
			return state->events[i].at_ms;
	return 0;
}

/* Each row has a history file's columns (old timeline, switch LSN, reason), then the time and the new primary. */
void
pgraft_write_history(PgraftText *text, const PgraftHealth *health)
{
	const PgraftState *state = health->state;
	const int first = state->n_history > HISTORY_SHOWN ? state->n_history - HISTORY_SHOWN : 0;

	pgraft_text_add(text, "[");
	for (int i = first; i < state->n_history; i++)
	{
		const PgraftPromotion *entry = &state->history[i];

		pgraft_text_add(text, "%s[%" PRIu32 ",%" PRIu64 ",\"promotion of term %" PRIu64 "\",", i == first ? "" : ",",
						entry->parent, entry->fork_lsn, entry->term);
		pgraft_text_add_time(text, promoted_at_ms(state, entry->term));
		pgraft_text_add(text, ",");
		pgraft_write_member_name(text, health, entry->node_id);
		pgraft_text_add(text, "]");
	}
	pgraft_text_add(text, "]\n");
}

/* Poolers of every version send reads to each "standby", so one that refuses applications is none. */
static const char *
event_role(const PgraftHealth *health)
{
	if (health->server.role == PGRAFT_ROLE_STANDBY && pgraft_health_is_report_replica(health))
		return "report";
	if (health->server.role == PGRAFT_ROLE_STANDBY && !health->server.running)
		return pgraft_server_role_name(PGRAFT_ROLE_WAITING);
	return pgraft_server_role_name(health->server.role);
}

/* Poolers follow the primary by this event, and rely on the keys and their order. */
void
pgraft_write_role_event(PgraftText *text, const PgraftHealth *health)
{
	pgraft_text_add(text, "data: {\"name\":");
	pgraft_text_add_json(text, health->name);
	pgraft_text_add(text, ",\"node\":%" PRId32 ",\"role\":\"%s\",\"writable\":%s,\"term\":%" PRIu64, health->node_id,
					event_role(health), health->server.writable ? "true" : "false", health->term);
	pgraft_text_add(text, ",\"timeline\":%" PRIu32 "}\n\n", newest_timeline(health->state));
}
