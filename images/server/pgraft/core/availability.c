/*
 * availability.c
 *	  See availability.h.  scripts/status/failover.ts reports the same obstacles as sentences.
 */
#include "core/availability.h"

#include "core/health_parts.h"
#include "core/sync_names.h"

static bool
is_ready(const PgraftHealth *health, const PgraftHealthMember *member)
{
	return member->voter && member->node_id != health->primary_id && member->heard && !member->wants_rejoin &&
		   !pgraft_reach_hung(&health->picture, member->node_id);
}

static bool
is_sound(const PgraftHealth *health, const PgraftHealthMember *member)
{
	return is_ready(health, member) && member->lag_bytes >= 0;
}

/* Only a broken link counts: that a server was not reached while it was down says nothing now that it is back. */
static bool
could_follow(const PgraftPicture *picture, int32_t standby, int32_t candidate)
{
	return !pgraft_reach_apart(picture, standby, candidate, PGRAFT_PORT_RAFT) &&
		   !pgraft_reach_apart(picture, candidate, standby, PGRAFT_PORT_RAFT) &&
		   !pgraft_reach_apart(picture, standby, candidate, PGRAFT_PORT_POSTGRES);
}

/* The size of the largest group of a sound standby and those that could follow it. */
static int
largest_group(const PgraftHealth *health)
{
	const PgraftHealthMember *const end = health->members + health->n_members;
	int largest = 0;

	for (const PgraftHealthMember *candidate = health->members; candidate < end; candidate++)
	{
		int size = 0;

		for (const PgraftHealthMember *standby = health->members; standby < end; standby++)
			size += is_sound(health, standby) && could_follow(&health->picture, standby->node_id, candidate->node_id);
		if (is_sound(health, candidate) && size > largest)
			largest = size;
	}
	return largest;
}

PgraftFailoverObstacle
pgraft_failover_obstacle(const PgraftHealth *health)
{
	const int voters = pgraft_health_voters(health);
	const bool here = health->primary_id == health->node_id;
	int ready = 0;
	int confirming = 0;

	for (int i = 0; i < health->n_members; i++)
	{
		ready += is_ready(health, &health->members[i]);
		confirming += is_sound(health, &health->members[i]);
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
	if (confirming <= pgraft_sync_count(voters))
		return PGRAFT_FAILOVER_TOO_FEW_CONFIRM;
	return largest_group(health) <= pgraft_sync_count(voters) ? PGRAFT_FAILOVER_STANDBYS_APART : PGRAFT_FAILOVER_SAFE;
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
		[PGRAFT_FAILOVER_STANDBYS_APART] = "standbys_apart",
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
