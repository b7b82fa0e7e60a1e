/*
 * network_setting.c
 *	  See network_setting.h.
 */
#include "postgres.h"

#include "storage/proc.h"
#include "utils/guc.h"

#include "core/health.h"
#include "server/network_setting.h"
#include "server/shared.h"

/* Holds all links of the largest cluster. */
#define TEXT_SIZE (16 * 1024)

static char *unused_value;

static void
describe_members(PgraftHealth *health)
{
	PgraftRaftStatus raft;

	pgraft_copy_raft(&raft);
	health->picture = raft.picture;
	health->n_members = raft.n_peers;
	for (int i = 0; i < raft.n_peers; i++)
	{
		health->members[i].node_id = raft.peers[i].node_id;
		strlcpy(health->members[i].address, raft.peers[i].address, PGRAFT_ADDRESS_SIZE);
	}
}

static const char *
show_network(void)
{
	static char bytes[TEXT_SIZE];
	PgraftHealth health = {0};
	PgraftState *state;
	PgraftText text;

	if (pgraft_shared == NULL || MyProc == NULL)
		return "";
	health.state = state = palloc(sizeof *state);
	pgraft_copy_state(state);
	describe_members(&health);
	pgraft_text_begin(&text, bytes, sizeof bytes);
	pgraft_write_network(&text, &health);
	pfree(state);
	return bytes;
}

void
pgraft_define_network_setting(void)
{
	DefineCustomStringVariable("pgraft.network", "Links between the members that are broken or unchecked, as JSON.",
							   NULL, &unused_value, "", PGC_INTERNAL, GUC_NO_SHOW_ALL | GUC_DISALLOW_IN_FILE, NULL,
							   NULL, show_network);
}
