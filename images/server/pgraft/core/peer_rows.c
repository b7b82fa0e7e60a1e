/*
 * peer_rows.c
 *	  The format of the peer message with rows of the network's picture.  See peer_message.h.
 *
 *	 ROWS	u8 n, n times (u8 node_id, u64 serial, u32 age_ms, u8 flags, and for the Raft port, then PostgreSQL's,
 *			one u8 PgraftReach for each node id from 1 to PGRAFT_MAX_NODES)
 */
#include "core/peer_parts.h"

#define FLAG_HUNG		1
#define FLAG_VOTER_ONLY 2
#define ALL_FLAGS		3

static bool
row_in_range(const PgraftRelayedRow *relayed)
{
	for (PgraftPort port = 0; port < PGRAFT_N_PORTS; port++)
		for (int32_t to = 1; to <= PGRAFT_MAX_NODES; to++)
			if (relayed->row.reaches[port][to] > PGRAFT_REACH_NO)
				return false;
	return relayed->node_id >= 1 && relayed->node_id <= PGRAFT_MAX_NODES && relayed->row.known;
}

bool
pgraft_peer_rows_in_range(const PgraftRelayedRows *rows)
{
	if (rows->n < 0 || rows->n > PGRAFT_MAX_NODES)
		return false;
	for (int i = 0; i < rows->n; i++)
		if (!row_in_range(&rows->rows[i]))
			return false;
	return true;
}

void
pgraft_put_peer_rows(ByteWriter *w, const PgraftRelayedRows *rows)
{
	put_u8(w, (uint8_t) rows->n);
	for (int i = 0; i < rows->n; i++)
	{
		const PgraftReachRow *row = &rows->rows[i].row;

		put_u8(w, (uint8_t) rows->rows[i].node_id);
		put_u64(w, rows->rows[i].serial);
		put_u32(w, rows->rows[i].age_ms);
		put_u8(w, (uint8_t) ((row->hung ? FLAG_HUNG : 0) | (row->voter_only ? FLAG_VOTER_ONLY : 0)));
		for (PgraftPort port = 0; port < PGRAFT_N_PORTS; port++)
			put_bytes(w, &row->reaches[port][1], PGRAFT_MAX_NODES);
	}
}

static void
get_row(ByteReader *r, PgraftRelayedRow *relayed)
{
	uint8_t flags;

	relayed->node_id = get_u8(r);
	relayed->serial = get_u64(r);
	relayed->age_ms = get_u32(r);
	flags = get_u8(r);
	if (flags > ALL_FLAGS)
		r->failed = true;
	relayed->row.known = true;
	relayed->row.hung = (flags & FLAG_HUNG) != 0;
	relayed->row.voter_only = (flags & FLAG_VOTER_ONLY) != 0;
	for (PgraftPort port = 0; port < PGRAFT_N_PORTS; port++)
		for (int32_t to = 1; to <= PGRAFT_MAX_NODES; to++)
			relayed->row.reaches[port][to] = get_u8(r);
}

void
pgraft_get_peer_rows(ByteReader *r, PgraftRelayedRows *rows)
{
	rows->n = get_u8(r);
	if (rows->n > PGRAFT_MAX_NODES)
		r->failed = true;
	for (int i = 0; i < rows->n && !r->failed; i++)
		get_row(r, &rows->rows[i]);
}
