/*
 * health_metrics.c
 *	  A server's metrics in Prometheus' text format.  Dashboards and alerts depend on the names and labels.
 */
#include "core/availability.h"
#include "core/health_parts.h"

#include <inttypes.h>

static void
describe(PgraftText *text, const char *name, const char *type, const char *help)
{
	pgraft_text_add(text, "# HELP pgraft_%s %s\n# TYPE pgraft_%s %s\n", name, help, name, type);
}

static void
write_number(PgraftText *text, const char *name, const char *type, const char *help, int64_t value)
{
	describe(text, name, type, help);
	pgraft_text_add(text, "pgraft_%s %" PRId64 "\n", name, value);
}

static void
write_seconds(PgraftText *text, const char *name, const char *help, int64_t ms)
{
	describe(text, name, "gauge", help);
	pgraft_text_add(text, "pgraft_%s %" PRId64 ".%03d\n", name, ms / 1000, (int) (ms % 1000));
}

static void
write_raft(PgraftText *text, const PgraftHealth *health)
{
	int reachable = 0;

	for (int i = 0; i < health->n_members; i++)
		reachable += health->members[i].heard;
	write_number(text, "raft_term", "gauge", "Raft's term.", (int64_t) health->term);
	write_number(text, "raft_leader_id", "gauge", "Node id of the Raft leader, 0 while none is known.",
				 health->leader_id);
	write_number(text, "raft_is_leader", "gauge", "1 if this server is the Raft leader.",
				 health->leader_id != 0 && health->leader_id == health->node_id);
	write_number(text, "raft_has_quorum", "gauge", "1 if a majority of the voters answers.", health->quorum);
	write_number(text, "raft_members", "gauge", "Members of the cluster.", health->n_members);
	write_number(text, "raft_reachable_members", "gauge", "Members that answered lately, this server included.",
				 reachable);
	write_number(text, "raft_elections_total", "counter", "Elections in which this server stood, since it started.",
				 (int64_t) health->elections);
	write_seconds(text, "lease_remaining_seconds",
				  "Time for which this server may go on accepting commits without hearing from a majority.",
				  health->lease_ms);
}

static void
write_role(PgraftText *text, const PgraftServerFacts *server)
{
	describe(text, "role", "gauge", "1 for the role that this server has.");
	for (int role = 0; role < PGRAFT_N_ROLES; role++)
		pgraft_text_add(text, "pgraft_role{role=\"%s\"} %d\n", pgraft_server_role_name((PgraftServerRole) role),
						server->role == (PgraftServerRole) role);
	write_number(text, "writable", "gauge", "1 if this server accepts commits.", server->writable);
	write_number(text, "synchronous_in_force", "gauge",
				 "1 if commits on this server wait for a majority; 0 on standbys.", server->sync_in_force);
}

/* Names of members need no escaping. */
static void
write_lags(PgraftText *text, const PgraftHealth *health)
{
	if (health->primary_id != health->node_id)
		return;
	describe(text, "standby_lag_bytes", "gauge", "WAL that a standby has not flushed yet.");
	for (int i = 0; i < health->n_members; i++)
	{
		const PgraftHealthMember *member = &health->members[i];
		const PgraftMember *known = pgraft_state_member(health->state, member->node_id);

		if (member->node_id != health->node_id && member->lag_bytes >= 0 && known != NULL)
			pgraft_text_add(text, "pgraft_standby_lag_bytes{standby=\"%s\"} %" PRId64 "\n", known->name,
							member->lag_bytes);
	}
}

static void
write_failover(PgraftText *text, const PgraftHealth *health)
{
	const PgraftFailoverObstacle obstacle = pgraft_failover_obstacle(health);

	write_number(text, "failover_safe", "gauge",
				 "1 if another server would take over from the primary now, with every acknowledged write.",
				 obstacle == PGRAFT_FAILOVER_SAFE);
	describe(text, "failover_unsafe_reason", "gauge", "1 for the gravest reason why a failover is not safe.");
	for (int reason = 1; reason < PGRAFT_N_FAILOVER_OBSTACLES; reason++)
		pgraft_text_add(text, "pgraft_failover_unsafe_reason{reason=\"%s\"} %d\n",
						pgraft_failover_obstacle_name((PgraftFailoverObstacle) reason),
						obstacle == (PgraftFailoverObstacle) reason);
	write_seconds(text, "failover_unsafe_seconds", "Time since a failover was safe last, 0 while it is.",
				  health->unsafe_ms);
}

static void
write_links(PgraftText *text, const PgraftHealth *health)
{
	describe(text, "link_broken", "gauge", "1 if a server does not reach a port of another one that runs.");
	pgraft_write_link_samples(text, health);
}

static void
write_outage(PgraftText *text, const PgraftHealth *health)
{
	if (health->outage_began_ms == 0 || health->primary_id != health->node_id)
		return;
	write_seconds(text, "last_outage_seconds", "How long clients could not write before this server accepted commits.",
				  health->outage_ms);
	write_seconds(text, "last_outage_start_timestamp_seconds", "When that began, in Unix time.",
				  health->outage_began_ms);
}

static void
write_storage(PgraftText *text, const PgraftHealth *health)
{
	if (health->server.running)
		write_number(text, "transaction_age", "gauge",
					 "Transactions since the oldest unfrozen one. Writes stop at two billion.",
					 health->server.transaction_age);
	if (health->gauges.size_bytes == 0)
		return;
	write_number(text, "volume_free_bytes", "gauge", "Free space on the disk of the data.", health->gauges.free_bytes);
	write_number(text, "volume_size_bytes", "gauge", "Size of that disk.", health->gauges.size_bytes);
}

static void
write_certificate(PgraftText *text, const PgraftGauges *gauges)
{
	if (gauges->certificate_until == 0)
		return;
	write_number(text, "certificate_start_timestamp_seconds", "gauge",
				 "When the TLS certificate became valid, in Unix time.", gauges->certificate_from);
	write_number(text, "certificate_expiry_timestamp_seconds", "gauge", "When it expires, in Unix time.",
				 gauges->certificate_until);
}

void
pgraft_write_metrics(PgraftText *text, const PgraftHealth *health)
{
	write_role(text, &health->server);
	write_raft(text, health);
	write_lags(text, health);
	write_failover(text, health);
	write_links(text, health);
	write_outage(text, health);
	write_storage(text, health);
	write_certificate(text, &health->gauges);
}
