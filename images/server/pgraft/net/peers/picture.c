/*
 * picture.c
 *	  See picture.h.
 */
#include "net/peers/picture.h"

#include "net/clock.h"
#include "net/config.h"
#include "net/peers/knock.h"
#include "net/peers/peers.h"
#include "net/raft/log.h"
#include "net/raft/raft_node.h"

#define INTERVAL_MS 500

static PgraftReachRows rows;
static uv_timer_t timer;

static bool
is_other_member(int32_t node_id)
{
	return node_id != rows.self && pgraft_raft_server(node_id) != NULL;
}

static void
share(void)
{
	PgraftPeerMessage message = {.type = PGRAFT_PEER_ROWS};

	pgraft_rows_share(&rows, pgraft_now_ms(), &message.u.rows);
	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
		if (is_other_member(id))
			pgraft_peers_send(id, &message);
}

/* A link that works again is shared at once, so that the status does not outlast the fault. */
static void
record(int32_t node_id, PgraftPort port, bool reached)
{
	const bool news = reached && rows.measured.reaches[port][node_id] != PGRAFT_REACH_YES;

	pgraft_rows_measure(&rows, node_id, port, reached ? PGRAFT_REACH_YES : PGRAFT_REACH_NO, pgraft_now_ms());
	if (news)
		share();
}

static void
forget(int32_t node_id, PgraftPort port)
{
	pgraft_rows_measure(&rows, node_id, port, PGRAFT_REACH_UNKNOWN, pgraft_now_ms());
}

static void
knocked(int32_t node_id, bool answered)
{
	record(node_id, PGRAFT_PORT_POSTGRES, answered);
}

/* False unless the member is known to run PostgreSQL, and where. */
static bool
find_postgres(int32_t node_id, struct sockaddr_in *address)
{
	const PgraftReachRow *row = &rows.reported.rows[node_id];
	const PgraftMember *member = pgraft_state_member(pgraft_log_state(), node_id);

	if (!is_other_member(node_id) || !row->known || row->voter_only || member == NULL ||
		!pgraft_transport_find(pgraft_peers.config.transport, pgraft_raft_server(node_id)->address, address))
		return false;
	address->sin_port = htons(member->postgres_port);
	return true;
}

static void
measure(int32_t node_id)
{
	struct sockaddr_in postgres;

	if (is_other_member(node_id))
		record(node_id, PGRAFT_PORT_RAFT, pgraft_peers_streams(node_id).to != NULL);
	else
		forget(node_id, PGRAFT_PORT_RAFT);
	if (find_postgres(node_id, &postgres))
		pgraft_knock(timer.loop, node_id, &postgres, rows.unit_ms, knocked);
	else
		forget(node_id, PGRAFT_PORT_POSTGRES);
}

static void
round_due(uv_timer_t *unused)
{
	if (!pgraft_raft_running())
		return;
	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
		measure(id);
	share();
}

void
pgraft_picture_connected(int32_t node_id)
{
	if (pgraft_raft_running())
		measure(node_id);
}

void
pgraft_picture_receive(const PgraftRelayedRows *received)
{
	pgraft_rows_receive(&rows, received, pgraft_now_ms());
}

void
pgraft_picture_set_hung(bool hung)
{
	if (hung == rows.measured.hung)
		return;
	rows.measured.hung = hung;
	if (pgraft_raft_running())
		share();
}

void
pgraft_picture_draw(PgraftPicture *picture)
{
	pgraft_rows_draw(&rows, pgraft_now_ms(), picture);
}

void
pgraft_picture_init(uv_loop_t *loop)
{
	pgraft_rows_init(&rows, pgraft_config->self.node_id, pgraft_config->election_timeout_ms);
	rows.measured.voter_only = pgraft_config->hooks.describe_server == NULL;
	uv_timer_init(loop, &timer);
	uv_timer_start(&timer, round_due, INTERVAL_MS, INTERVAL_MS);
}

bool
pgraft_picture_is_hung(int32_t node_id)
{
	return pgraft_peer_id_valid(node_id) && rows.reported.rows[node_id].hung;
}
