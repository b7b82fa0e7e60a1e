/*
 * iteration.c
 *	  What happens in each iteration of the loop, in this order; every module has its part.
 */
#include <string.h>

#include "net/consensus/consensus_private.h"
#include "net/health/health.h"
#include "net/membership/leader_requests.h"
#include "net/membership/members.h"
#include "net/membership/membership.h"
#include "net/membership/requests.h"
#include "net/membership/transfer.h"
#include "net/peers/detection.h"
#include "net/peers/heartbeat.h"
#include "net/peers/presence.h"
#include "net/raft/group.h"
#include "net/raft/leadership.h"
#include "net/raft/log.h"
#include "net/raft/raft_node.h"

#define WARM_INTERVAL_MS 250

static uv_prepare_t before_poll;
static uv_check_t after_poll;
static uv_timer_t warmer;

static void
observe_raft(void)
{
	pgraft_log_publish();
	pgraft_detection_tick();
	pgraft_detection_set_timeout();
	pgraft_raft_tell_commits();
	pgraft_leadership_tick();
	pgraft_membership_watch();
	if (pgraft_leadership_is_certain())
	{
		pgraft_members_propose();
		pgraft_membership_tick();
	}
	pgraft_members_write();
	pgraft_heartbeat_tick();
}

static void
iteration_publish_status(void)
{
	static PgraftRaftStatus status;

	memset(&status, 0, sizeof status);
	if (pgraft_raft_running())
	{
		pgraft_raft_describe(&status);
		status.barrier_term = pgraft_leadership_term();
		pgraft_heartbeat_describe(&status);
	}
	status.counters = *pgraft_raft_counters();
	pgraft_keys_describe(&status);
	pgraft_config->hooks.publish_status(&status);
	pgraft_health_look(&status, pgraft_log_state());
}

static void
observe(void)
{
	pgraft_group_tick();
	pgraft_presence_tick();
	pgraft_network_tick();
	if (pgraft_raft_running())
		observe_raft();
	pgraft_leader_requests_tick();
	pgraft_transfer_tick();
	pgraft_requests_tick();
	iteration_publish_status();
}

static void
before_wait(uv_prepare_t *unused)
{
	(void) unused;
	observe();
}

static void
after_wait(uv_check_t *unused)
{
	(void) unused;
	observe();
}

static void
warm_streams(uv_timer_t *unused)
{
	(void) unused;
	pgraft_raft_warm_streams();
}

/* Runs before and after the loop polls, because all of libraft's work happens between these two points. */
void
pgraft_iterations_begin(uv_loop_t *loop)
{
	uv_prepare_init(loop, &before_poll);
	uv_check_init(loop, &after_poll);
	uv_timer_init(loop, &warmer);
	uv_prepare_start(&before_poll, before_wait);
	uv_check_start(&after_poll, after_wait);
	uv_timer_start(&warmer, warm_streams, WARM_INTERVAL_MS, WARM_INTERVAL_MS);
}
