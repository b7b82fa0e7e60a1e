/*
 * absence.c
 *	  See absence.h.
 */
#include "net/peers/absence.h"

#include "net/clock.h"
#include "net/config.h"
#include "net/peers/heartbeat.h"
#include "net/peers/peers.h"
#include "net/raft/raft_node.h"

/* In election timeouts. An absence includes PostgreSQL's last restartpoint, on a machine that may be overloaded. */
#define LONGEST_ABSENCE 30

typedef struct Absence
{
	uint64_t term; /* in which it was announced; 0: the voter is not absent */
	int64_t since_ms;
	int64_t back_ms; /* when the next process first acknowledged a heartbeat; 0: it has not */
} Absence;

static Absence absences[PGRAFT_MAX_NODES + 1]; /* by node id */
static bool awaited;
static int64_t awaited_until_ms;

static int64_t
longest_absence_ms(void)
{
	return (int64_t) LONGEST_ABSENCE * pgraft_config->election_timeout_ms;
}

/* To all, because a starved follower may have forgotten its leader. */
void
pgraft_absence_announce(void)
{
	const PgraftPeerMessage message = {.type = PGRAFT_PEER_ABSENT, .term = pgraft_raft_term()};

	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
		pgraft_peers_send(id, &message);
}

void
pgraft_absence_receive(int32_t from, uint64_t term)
{
	if (!pgraft_peer_id_valid(from) || !pgraft_raft_leads() || term != pgraft_raft_term())
		return;
	absences[from] = (Absence){.term = term, .since_ms = pgraft_now_ms()};
	pgraft_logf("node %d stops or starts its PostgreSQL, and its vote is awaited for up to %d s", from,
				(int) (longest_absence_ms() / 1000));
}

/*
 * Only the next process can acknowledge a heartbeat that was sent after the announcement. libraft has streams of its
 * own, which may connect later, and would step down without an answer on them.
 */
static bool
is_back(int32_t node_id, Absence *absence)
{
	if (absence->back_ms == 0 && pgraft_heartbeat_acknowledged_ms(node_id) > absence->since_ms)
		absence->back_ms = pgraft_now_ms();
	return absence->back_ms != 0 && pgraft_raft_answered_ms(node_id) > absence->back_ms;
}

static void
end_absence_if_over(int32_t node_id)
{
	Absence *absence = &absences[node_id];

	if (absence->term == 0)
		return;
	if (!pgraft_raft_leads() || absence->term != pgraft_raft_term() || is_back(node_id, absence))
		absence->term = 0;
	else if (pgraft_now_ms() - absence->since_ms >= longest_absence_ms())
	{
		pgraft_logf("the vote of node %d has not come back, and is no longer awaited", node_id);
		absence->term = 0;
	}
}

static bool
expects_majority(void)
{
	int voters = 0;
	int absent = 0;
	int present = 0;

	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
	{
		const struct raft_server *server = pgraft_raft_server(id);

		if (server == NULL || server->role != RAFT_VOTER)
			continue;
		voters++;
		if (absences[id].term != 0)
			absent++;
		else if (id == pgraft_config->self.node_id || pgraft_raft_heard_lately(id))
			present++;
	}
	return absent > 0 && absent + present > voters / 2;
}

void
pgraft_absence_tick(void)
{
	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
		end_absence_if_over(id);
	awaited = expects_majority();
	if (awaited)
		awaited_until_ms = pgraft_now_ms() + pgraft_config->election_timeout_ms;
}

bool
pgraft_absence_is_awaited(void)
{
	return awaited;
}

int64_t
pgraft_absence_awaited_until(void)
{
	return awaited_until_ms;
}
