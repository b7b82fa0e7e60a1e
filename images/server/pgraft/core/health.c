/*
 * health.c
 *	  Maps each path to its status code.  See health.h.
 *
 * An unknown state gives 503, so that a load balancer picks another server.
 */
#include "core/health.h"

#include <string.h>

#include "core/health_parts.h"
#include "core/text_parts.h"

/* Patroni's default maximum_lag_on_failover. */
#define READY_LAG (INT64_C(1024) * 1024)

/* The conditions in the query string. */
typedef struct Filter
{
	int64_t lag_bytes; /* maximum lag; -1: no limit */
	bool written;	   /* measure the lag by written WAL instead of replayed WAL */
	bool streaming;
	bool tagged; /* asks for tags or a replication state that no server has */
} Filter;

static const PgraftHealthMember *
find_member(const PgraftHealth *health, int32_t node_id)
{
	for (int i = 0; i < health->n_members; i++)
		if (health->members[i].node_id == node_id)
			return &health->members[i];
	return NULL;
}

int
pgraft_health_voters(const PgraftHealth *health)
{
	int n = 0;

	for (int i = 0; i < health->n_members; i++)
		n += health->members[i].voter;
	return n;
}

bool
pgraft_health_waits_for_all(const PgraftHealth *health)
{
	return pgraft_health_voters(health) == 2;
}

bool
pgraft_health_is_report_replica(const PgraftHealth *health)
{
	const PgraftHealthMember *self = find_member(health, health->node_id);

	return health->report_replica && (self == NULL || !self->voter);
}

static bool
is_primary(const PgraftHealth *health, const Filter *filter)
{
	(void) filter;
	return health->server.writable;
}

/* Is this server streaming, according to the primary? */
static bool
is_streaming(const PgraftHealth *health)
{
	const PgraftHealthMember *self = find_member(health, health->node_id);

	return health->primary_id != 0 && health->primary_id != health->node_id && self != NULL && self->lag_bytes >= 0;
}

static bool
is_within_lag(const PgraftHealth *health, const Filter *filter)
{
	const uint64_t has = filter->written ? health->server.written_lsn : health->server.replayed_lsn;

	if (filter->lag_bytes < 0 || has >= health->primary_lsn)
		return filter->lag_bytes < 0 || health->primary_lsn != 0;
	return health->primary_lsn - has <= (uint64_t) filter->lag_bytes;
}

/* A rejoining server may have rows that the cluster never committed, and a removed server has stale data. */
static bool
is_replica(const PgraftHealth *health, const Filter *filter)
{
	return health->server.running && health->server.in_recovery && health->server.role != PGRAFT_ROLE_REJOINING &&
		   find_member(health, health->node_id) != NULL && !filter->tagged &&
		   (!filter->streaming || is_streaming(health)) && is_within_lag(health, filter);
}

/* The rows of a report replica may be as old as its longest query, like those of Patroni's noloadbalance. */
static bool
takes_reads(const PgraftHealth *health, const Filter *filter)
{
	return is_replica(health, filter) && !pgraft_health_is_report_replica(health);
}

static bool
is_read_only(const PgraftHealth *health, const Filter *filter)
{
	return is_primary(health, filter) || takes_reads(health, filter);
}

static bool
is_quorum(const PgraftHealth *health, const Filter *filter)
{
	return is_replica(health, filter) && is_streaming(health) && find_member(health, health->node_id)->voter;
}

static bool
is_read_only_quorum(const PgraftHealth *health, const Filter *filter)
{
	return is_primary(health, filter) || is_quorum(health, filter);
}

static bool
is_synchronous(const PgraftHealth *health, const Filter *filter)
{
	return is_quorum(health, filter) && pgraft_health_waits_for_all(health);
}

static bool
is_read_only_synchronous(const PgraftHealth *health, const Filter *filter)
{
	return is_primary(health, filter) || is_synchronous(health, filter);
}

static bool
is_asynchronous(const PgraftHealth *health, const Filter *filter)
{
	return is_replica(health, filter) && !find_member(health, health->node_id)->voter;
}

/* Standby clusters are not supported. */
static bool
is_standby_leader(const PgraftHealth *health, const Filter *filter)
{
	(void) health;
	(void) filter;
	return false;
}

static bool
is_running(const PgraftHealth *health, const Filter *filter)
{
	(void) filter;
	return health->server.running;
}

static bool
is_ready(const PgraftHealth *health, const Filter *filter)
{
	Filter ready = *filter;

	ready.streaming = true;
	if (ready.lag_bytes < 0)
		ready.lag_bytes = READY_LAG;
	return is_primary(health, filter) || is_replica(health, &ready);
}

static bool
is_present(const PgraftHealth *health, const Filter *filter)
{
	(void) filter;
	return health->server.present;
}

/* Responding at all proves liveness. */
static bool
is_alive(const PgraftHealth *health, const Filter *filter)
{
	(void) health;
	(void) filter;
	return true;
}

static const char json[] = "application/json";
static const char metrics[] = "text/plain; version=0.0.4; charset=utf-8";
static const char events[] = "text/event-stream";

typedef struct Route
{
	const char *path;
	bool (*holds)(const PgraftHealth *health, const Filter *filter);
	void (*write)(PgraftText *text, const PgraftHealth *health);
	const char *type;
} Route;

static const Route routes[] = {
	{"/", is_primary, pgraft_write_status, json},
	{"/primary", is_primary, pgraft_write_status, json},
	{"/master", is_primary, pgraft_write_status, json},
	{"/leader", is_primary, pgraft_write_status, json},
	{"/read-write", is_primary, pgraft_write_status, json},
	{"/standby-leader", is_standby_leader, pgraft_write_status, json},
	{"/standby_leader", is_standby_leader, pgraft_write_status, json},
	{"/replica", takes_reads, pgraft_write_status, json},
	{"/read-only", is_read_only, pgraft_write_status, json},
	{"/quorum", is_quorum, pgraft_write_status, json},
	{"/read-only-quorum", is_read_only_quorum, pgraft_write_status, json},
	{"/synchronous", is_synchronous, pgraft_write_status, json},
	{"/sync", is_synchronous, pgraft_write_status, json},
	{"/read-only-synchronous", is_read_only_synchronous, pgraft_write_status, json},
	{"/read-only-sync", is_read_only_synchronous, pgraft_write_status, json},
	{"/asynchronous", is_asynchronous, pgraft_write_status, json},
	{"/async", is_asynchronous, pgraft_write_status, json},
	{"/health", is_running, pgraft_write_status, json},
	{"/liveness", is_alive, pgraft_write_status, json},
	{"/readiness", is_ready, pgraft_write_status, json},
	{"/patroni", is_present, pgraft_write_status, json},
	{"/cluster", is_present, pgraft_write_cluster, json},
	{"/history", is_present, pgraft_write_history, json},
	{"/overview", is_present, pgraft_write_overview, json},
	{"/metrics", is_present, pgraft_write_metrics, metrics},
	{"/events", is_present, pgraft_write_role_event, events},
};

static const Route *
find_route(PgraftSpan path)
{
	for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++)
		if (pgraft_span_is(path, routes[i].path))
			return &routes[i];
	return NULL;
}

/* Bytes, or with a unit: 16kB, 10MB, 1GB. */
static bool
read_size(PgraftSpan value, int64_t *bytes)
{
	static const char units[] = "KMGT";
	char text[32] = "";
	const char *at = text;
	const char *unit;
	uint64_t number;
	int shift = 0;

	if (value.size == 0 || value.size >= sizeof text)
		return false;
	memcpy(text, value.at, value.size);
	if (!pgraft_take_number(&at, 10, INT64_MAX, &number))
		return false;
	unit = *at == '\0' ? NULL : strchr(units, *at == 'k' ? 'K' : *at);
	if (unit != NULL)
	{
		shift = 10 * (int) (unit - units + 1);
		at++;
	}
	if (*at == 'B')
		at++;
	else if (unit != NULL)
		return false;
	*bytes = (int64_t) (number << shift);
	return *at == '\0' && number <= (uint64_t) INT64_MAX >> shift;
}

static bool
has_tags(PgraftSpan query)
{
	static const char tag[] = "tag_";

	for (size_t i = 0; i + sizeof tag - 1 <= query.size; i++)
		if ((i == 0 || query.at[i - 1] == '&') && memcmp(query.at + i, tag, sizeof tag - 1) == 0)
			return true;
	return false;
}

/* Fails on an invalid lag limit, which must not be treated as no limit. */
static bool
parse_filter(PgraftSpan query, Filter *filter)
{
	const PgraftSpan lag = pgraft_query_value(query, "lag");
	const PgraftSpan state = pgraft_query_value(query, "replication_state");

	*filter = (Filter){.lag_bytes = -1};
	filter->written = pgraft_span_is(pgraft_query_value(query, "mode"), "write");
	filter->streaming = state.size > 0;
	filter->tagged = has_tags(query) || (state.size > 0 && !pgraft_span_is(state, "streaming"));
	return lag.at == NULL || read_size(lag, &filter->lag_bytes);
}

static PgraftHttpResponse
refuse(int status)
{
	return (PgraftHttpResponse){.status = status};
}

PgraftHttpResponse
pgraft_health_respond(const PgraftHealth *health, const PgraftHttpRequest *request, PgraftText *body)
{
	const Route *route = find_route(request->path);
	PgraftHttpResponse response;
	Filter filter;

	if (request->method == PGRAFT_HTTP_OTHER)
		return refuse(405);
	if (route == NULL)
		return refuse(404);
	if (!parse_filter(request->query, &filter))
		return refuse(400);
	response = (PgraftHttpResponse){.status = route->holds(health, &filter) ? 200 : 503, .type = route->type};
	response.streams = response.status == 200 && route->write == pgraft_write_role_event;

	/* Without PostgreSQL, only the overview has more to report than "stopped": it describes the other servers. */
	if (health->server.present || route->write == pgraft_write_overview)
		route->write(body, health);
	else
	{
		response.type = json;
		pgraft_write_status(body, health);
	}
	if (!body->failed)
		return response;
	pgraft_text_begin(body, body->buf, body->size);
	return refuse(500);
}
