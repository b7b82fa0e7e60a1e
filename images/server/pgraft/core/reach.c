/*
 * reach.c
 *	  See reach.h.
 */
#include "core/reach.h"

static const PgraftReachRow *
row_of(const PgraftPicture *picture, int32_t node_id)
{
	static const PgraftReachRow none;

	return node_id >= 1 && node_id <= PGRAFT_MAX_NODES && picture->rows[node_id].known ? &picture->rows[node_id]
																					   : &none;
}

static PgraftReach
both(PgraftReach a, PgraftReach b)
{
	if (a == PGRAFT_REACH_NO || b == PGRAFT_REACH_NO)
		return PGRAFT_REACH_NO;
	return a == PGRAFT_REACH_YES && b == PGRAFT_REACH_YES ? PGRAFT_REACH_YES : PGRAFT_REACH_UNKNOWN;
}

PgraftReach
pgraft_reach(const PgraftPicture *picture, int32_t from, int32_t to, PgraftPort port)
{
	if (to < 1 || to > PGRAFT_MAX_NODES)
		return PGRAFT_REACH_UNKNOWN;
	return from == to ? PGRAFT_REACH_YES : (PgraftReach) row_of(picture, from)->reaches[port][to];
}

bool
pgraft_reach_apart(const PgraftPicture *picture, int32_t from, int32_t to, PgraftPort port)
{
	const PgraftReachRow *target = row_of(picture, to);

	return target->known && (port == PGRAFT_PORT_RAFT || !target->voter_only) &&
		   pgraft_reach(picture, from, to, port) == PGRAFT_REACH_NO;
}

PgraftReach
pgraft_reach_talks(const PgraftPicture *picture, int32_t a, int32_t b)
{
	return both(pgraft_reach(picture, a, b, PGRAFT_PORT_RAFT), pgraft_reach(picture, b, a, PGRAFT_PORT_RAFT));
}

PgraftReach
pgraft_reach_follows(const PgraftPicture *picture, int32_t standby, int32_t primary)
{
	return both(pgraft_reach_talks(picture, standby, primary),
				pgraft_reach(picture, standby, primary, PGRAFT_PORT_POSTGRES));
}

bool
pgraft_reach_hung(const PgraftPicture *picture, int32_t node_id)
{
	return row_of(picture, node_id)->hung;
}
