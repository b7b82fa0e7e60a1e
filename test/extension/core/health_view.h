/*
 * health_view.h
 *	  A cluster of three servers as one of them knows it: node 1 is the primary of term 4.
 */
#ifndef HEALTH_VIEW_H
#define HEALTH_VIEW_H

#include "core/health.h"

#include "check.h"
#include "fixtures.h"

#define PRIMARY_LSN (UINT64_C(50) * 1024 * 1024)

static PgraftState view_state;
static PgraftHealth view;
static char response_bytes[48 * 1024]; /* as much as net/health/http.c has */
static PgraftText response_text;

static inline void
view_server(int32_t node_id)
{
	static const char *const names[] = {"primary", "replica1", "replica2"};

	pgraft_state_init(&view_state);
	apply_config(&view_state, "cluster_name", "demo");
	for (int32_t id = 1; id <= 3; id++)
		apply_member(&view_state, id, names[id - 1], INCARNATION_A);
	apply_promotion(&view_state, 4, 1, 2);
	view = (PgraftHealth){
		.name = names[node_id - 1],
		.node_id = node_id,
		.system_identifier = 7,
		.server = {.present = true,
				   .running = true,
				   .in_recovery = node_id != 1,
				   .role = node_id == 1 ? PGRAFT_ROLE_PRIMARY : PGRAFT_ROLE_STANDBY,
				   .writable = node_id == 1,
				   .sync_in_force = node_id == 1,
				   .written_lsn = PRIMARY_LSN,
				   .replayed_lsn = PRIMARY_LSN,
				   .started_ms = 1700000000123,
				   .version = 170006,
				   .extension_version = "1.0.0"},
		.term = 4,
		.leader_id = 1,
		.primary_id = 1,
		.primary_lsn = PRIMARY_LSN,
		.quorum = true,
		.elections = 2,
		.lease_ms = node_id == 1 ? 950 : 0,
		.n_members = 3,
		.state = &view_state,
	};
	for (int32_t id = 1; id <= 3; id++)
	{
		view.members[id - 1] = (PgraftHealthMember){.node_id = id, .voter = true, .heard = true};
		(void) snprintf(view.members[id - 1].address, PGRAFT_ADDRESS_SIZE, "pgraft-%s:700%d", names[id - 1], id);
	}
}

/* Every server reaches both ports of every other. */
static inline void
view_all_links(void)
{
	for (int32_t from = 1; from <= view.n_members; from++)
	{
		view.picture.rows[from].known = true;
		memset(view.picture.rows[from].reaches, PGRAFT_REACH_YES, sizeof view.picture.rows[from].reaches);
	}
}

/* The response's status; its body is in response_text. */
static inline int
ask_with(const char *method, const char *path)
{
	char bytes[256];
	PgraftHttpRequest request;
	int size = snprintf(bytes, sizeof bytes, "%s %s HTTP/1.1\r\n\r\n", method, path);

	CHECK_INT(pgraft_http_read(bytes, (size_t) size, 0, &request), PGRAFT_HTTP_COMPLETE);
	pgraft_text_begin(&response_text, response_bytes, sizeof response_bytes);
	return pgraft_health_respond(&view, &request, &response_text).status;
}

static inline int
ask(const char *path)
{
	return ask_with("GET", path);
}

#endif
