/*
 * availability.c
 *	  See availability.h.  scripts/status/failover.ts reports the same obstacles as sentences.
 */
#include "core/availability.h"

#include "core/health_parts.h"
#include "core/sync_names.h"

PgraftFailoverObstacle
pgraft_failover_obstacle(const PgraftHealth *health)
{
	const int voters = pgraft_health_voters(health);
	const bool here = health->primary_id == health->node_id;
	int ready = 0;
	int confirming = 0;

	for (int i = 0; i < health->n_members; i++)
	{
		const PgraftHealthMember *member = &health->members[i];

		if (!member->voter || member->node_id == health->primary_id)
			continue;
		ready += member->heard && !member->wants_rejoin;
		confirming += member->lag_bytes >= 0;
	}
	if (health->primary_id == 0)
		return PGRAFT_FAILOVER_NO_PRIMARY;
	if (voters < 3)
		return PGRAFT_FAILOVER_TOO_FEW_SERVERS;
	if (ready <= voters / 2)
		return PGRAFT_FAILOVER_TOO_FEW_READY;
	if (!health->state->failover_enabled)
		return PGRAFT_FAILOVER_PAUSED;
	if (here && !health->server.sync_in_force)
		return PGRAFT_FAILOVER_SETTING_NOT_IN_FORCE;
	/* One becomes the primary, and the others must confirm its commits.  A standby with a full disk only votes. */
	return confirming <= pgraft_sync_count(voters) ? PGRAFT_FAILOVER_TOO_FEW_CONFIRM : PGRAFT_FAILOVER_SAFE;
}

const char *
pgraft_failover_obstacle_name(PgraftFailoverObstacle obstacle)
{
	static const char *const obstacle_names[PGRAFT_N_FAILOVER_OBSTACLES] = {
		[PGRAFT_FAILOVER_SAFE] = "",
		[PGRAFT_FAILOVER_NO_PRIMARY] = "no_primary",
		[PGRAFT_FAILOVER_TOO_FEW_SERVERS] = "too_few_servers",
		[PGRAFT_FAILOVER_TOO_FEW_READY] = "too_few_ready",
		[PGRAFT_FAILOVER_PAUSED] = "failover_paused",
		[PGRAFT_FAILOVER_SETTING_NOT_IN_FORCE] = "synchronous_setting_not_in_force",
		[PGRAFT_FAILOVER_TOO_FEW_CONFIRM] = "too_few_confirm",
	};

	return obstacle_names[obstacle];
}

void
pgraft_outage_update(PgraftOutage *outage, bool writable, int64_t served_ms, int64_t now_ms, int64_t wall_ms)
{
	if (writable && !outage->writable && outage->served_ms != 0)
	{
		outage->length_ms = now_ms > outage->served_ms ? now_ms - outage->served_ms : 0;
		outage->began_ms = wall_ms - outage->length_ms;
	}
	outage->writable = writable;
	if (served_ms > outage->served_ms)
		outage->served_ms = served_ms;
}
