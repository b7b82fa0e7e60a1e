/*
 * consensus.c
 *	  See consensus.h. Starts the modules, runs them in each loop iteration, and forwards the host's calls.
 */
#include "net/consensus/consensus_private.h"
#include "net/health/health.h"
#include "net/membership/leader_requests.h"
#include "net/membership/membership.h"
#include "net/membership/requests.h"
#include "net/membership/transfer.h"
#include "net/peers/detection.h"
#include "net/peers/heartbeat.h"
#include "net/peers/presence.h"
#include "net/raft/group.h"
#include "net/raft/log.h"
#include "net/raft/raft_node.h"

void
pgraft_consensus_start(uv_loop_t *loop, const PgraftConsensusConfig *config)
{
	static const PgraftRaftListener listener = {
		.starts = pgraft_detection_set_timeout,
		.admits = pgraft_presence_admits,
		.leader_heard = pgraft_detection_heard,
	};
	PgraftTransport *transport;

	pgraft_config_set(config);
	pgraft_keys_begin();
	pgraft_raft_listen(&listener);
	pgraft_leader_requests_init(loop, pgraft_requests_outcome);
	if (!pgraft_group_read())
		return;
	transport = pgraft_network_begin(loop);
	pgraft_keys_use_in(transport);
	pgraft_health_begin(loop);
	pgraft_iterations_begin(loop);
	pgraft_group_begin(loop, pgraft_transport_raft(transport));
}

bool
pgraft_consensus_form(char *err, size_t err_size)
{
	return pgraft_group_form(err, err_size);
}

void
pgraft_consensus_propose(PgraftEntry *entry, uint64_t ticket)
{
	pgraft_log_propose(entry, pgraft_config->hooks.proposal_done, ticket);
}

void
pgraft_consensus_request(const PgraftRequest *request, uint64_t ticket)
{
	pgraft_requests_ask(request, ticket);
}

void
pgraft_consensus_forget_request(uint64_t ticket)
{
	pgraft_requests_forget(ticket);
}

void
pgraft_consensus_barrier_reached(uint64_t ticket)
{
	pgraft_membership_barrier_reached(ticket);
}

void
pgraft_consensus_switchover_failed(const char *why)
{
	pgraft_transfer_fail(why);
}

bool
pgraft_consensus_transfer(int32_t node_id)
{
	return pgraft_transfer_to(node_id);
}

void
pgraft_consensus_report(const PgraftReport *report)
{
	pgraft_heartbeat_report(report);
}

void
pgraft_consensus_stream_ended(void)
{
	pgraft_detection_stream_ended();
}

void
pgraft_consensus_stop(void)
{
	pgraft_health_end();
	pgraft_detection_end();
	pgraft_transfer_and_stop();
}
