/*
 * health_overview.c
 *	  The data for the page at "/": the members, whether failover is safe, and the events of the last failover.
 *
 * The data about other servers is available even while PostgreSQL is stopped.
 */
#include "core/availability.h"
#include "core/events.h"
#include "core/health_parts.h"

#include <inttypes.h>
#include <string.h>

/* This many fit into a response even with the longest details. */
#define EVENTS_SHOWN 32

/* Enough to cover the events that lead up to a promotion. */
#define EVENTS_BEFORE 12

static const char *
json_bool(bool value)
{
	return value ? "true" : "false";
}

static void
write_self(PgraftText *text, const PgraftHealth *health)
{
	const PgraftServerFacts *server = &health->server;

	pgraft_text_add(text, ",\"server\":{\"node\":%" PRId32 ",\"name\":", health->node_id);
	pgraft_text_add_json(text, health->name);
	pgraft_text_add(text, ",\"state\":\"%s\",\"role\":\"%s\",\"writable\":%s}", pgraft_state_of_server(server),
					pgraft_server_role_name(server->role), json_bool(server->writable));
}

static void
write_failover(PgraftText *text, const PgraftHealth *health)
{
	const PgraftFailoverObstacle obstacle = pgraft_failover_obstacle(health);

	pgraft_text_add(text, ",\"failover\":{\"safe\":%s,\"reason\":\"%s\",\"unsafe_ms\":%" PRId64 "}",
					json_bool(obstacle == PGRAFT_FAILOVER_SAFE), pgraft_failover_obstacle_name(obstacle),
					health->unsafe_ms);
}

/* Only the server that ended the outage has measured it. */
static void
write_outage(PgraftText *text, const PgraftHealth *health)
{
	if (health->outage_began_ms == 0 || health->primary_id != health->node_id)
		return;
	pgraft_text_add(text, ",\"outage\":{\"at_ms\":%" PRId64 ",\"ms\":%" PRId64 "}", health->outage_began_ms,
					health->outage_ms);
}

static void
write_member(PgraftText *text, const PgraftHealth *health, const PgraftHealthMember *member)
{
	const size_t host_size = strcspn(member->address, ":");
	char host[PGRAFT_ADDRESS_SIZE] = "";

	memcpy(host, member->address, host_size);
	pgraft_text_add(text, "{\"node\":%" PRId32 ",\"name\":", member->node_id);
	pgraft_write_member_name(text, health, member->node_id);
	pgraft_text_add(text, ",\"host\":");
	pgraft_text_add_json(text, host);
	pgraft_text_add(text, ",\"voter\":%s,\"heard\":%s,\"rejoins\":%s,\"lag\":", json_bool(member->voter),
					json_bool(member->heard), json_bool(member->wants_rejoin));
	if (member->lag_bytes < 0)
		pgraft_text_add(text, "null}");
	else
		pgraft_text_add(text, "%" PRId64 "}", member->lag_bytes);
}

static int
newest_promoted(const PgraftState *state)
{
	int i = state->n_events - 1;

	while (i >= 0 && state->events[i].type != PGRAFT_EVENT_PROMOTED)
		i--;
	return i;
}

/* Shows the newest events, unless that would cut off the events of the last promotion. */
static int
first_event(const PgraftState *state)
{
	const int newest = state->n_events > EVENTS_SHOWN ? state->n_events - EVENTS_SHOWN : 0;
	const int promoted = newest_promoted(state);
	const int before = promoted > EVENTS_BEFORE ? promoted - EVENTS_BEFORE : 0;

	return promoted >= 0 && before < newest ? before : newest;
}

static void
write_events(PgraftText *text, const PgraftState *state)
{
	const int first = first_event(state);

	pgraft_text_add(text, ",\"events\":[");
	for (int i = first; i < state->n_events && i < first + EVENTS_SHOWN; i++)
	{
		const PgraftEvent *event = &state->events[i];
		char type[PGRAFT_EVENT_NAME_SIZE];

		pgraft_event_name(event->type, type, sizeof type);
		pgraft_text_add(
			text, "%s{\"at_ms\":%" PRId64 ",\"term\":%" PRIu64 ",\"node\":%" PRId32 ",\"type\":\"%s\",\"detail\":",
			i == first ? "" : ",", event->at_ms, event->term, event->node_id, type);
		pgraft_text_add_json(text, event->detail);
		pgraft_text_add(text, "}");
	}
	pgraft_text_add(text, "]");
}

void
pgraft_write_overview(PgraftText *text, const PgraftHealth *health)
{
	pgraft_text_add(text, "{\"now_ms\":%" PRId64 ",\"cluster\":", health->now_ms);
	pgraft_text_add_json(text, health->state->cluster_name);
	write_self(text, health);
	pgraft_text_add(text, ",\"term\":%" PRIu64 ",\"quorum\":%s,\"primary\":%" PRId32, health->term,
					json_bool(health->quorum), health->primary_id);
	write_failover(text, health);
	write_outage(text, health);
	pgraft_text_add(text, ",\"promotions\":%d", health->state->n_history);
	pgraft_text_add(text, ",\"members\":[");
	for (int i = 0; i < health->n_members; i++)
	{
		pgraft_text_add(text, "%s", i == 0 ? "" : ",");
		write_member(text, health, &health->members[i]);
	}
	pgraft_text_add(text, "]");
	pgraft_text_add(text, ",\"network\":");
	pgraft_write_network(text, health);
	write_events(text, health->state);
	pgraft_text_add(text, "}\n");
}
