/*
 * reach_rows.h
 *	  Keeps the rows that this server measured or received, and draws the picture (reach.h) from them.
 *
 * Rows are relayed, so they travel with their age.  A row that is too old is unknown.
 *
 * A server that returns is heard before the rows of the others say so, and one that dies is missed before its row is
 * old.  So the picture shows two running servers as apart only after their rows have said so for longer than that.
 *
 * All waits are multiples of the election timeout, by which users declare a slow network.
 */
#ifndef PGRAFT_REACH_ROWS_H
#define PGRAFT_REACH_ROWS_H

#include "core/reach.h"

typedef struct PgraftRelayedRow
{
	int32_t node_id;
	uint64_t serial; /* orders the rows of one server; starts again when its machine boots */
	uint32_t age_ms;
	PgraftReachRow row;
} PgraftRelayedRow;

typedef struct PgraftRelayedRows
{
	int n;
	PgraftRelayedRow rows[PGRAFT_MAX_NODES];
} PgraftRelayedRows;

/* The arrays are indexed by node id. */
typedef struct PgraftReachRows
{
	int32_t self;
	int64_t unit_ms;
	PgraftReachRow measured;								  /* this server's next row; the caller sets its flags */
	int64_t failing_ms[PGRAFT_N_PORTS][PGRAFT_MAX_NODES + 1]; /* first failure since the last success; 0: none */
	PgraftPicture reported;									  /* the newest row of each server, as it was sent */
	uint64_t serial[PGRAFT_MAX_NODES + 1];
	int64_t made_ms[PGRAFT_MAX_NODES + 1];
	/* By dialling server, port and target: since when `reported` shows them apart; 0: it does not. */
	int64_t apart_ms[PGRAFT_MAX_NODES + 1][PGRAFT_N_PORTS][PGRAFT_MAX_NODES + 1];
} PgraftReachRows;

extern void pgraft_rows_init(PgraftReachRows *rows, int32_t self, unsigned election_timeout_ms);

/* Records one attempt to reach a port.  A single failure changes nothing.  UNKNOWN forgets the earlier attempts. */
extern void pgraft_rows_measure(PgraftReachRows *rows, int32_t to, PgraftPort port, PgraftReach result, int64_t now_ms);

/* Makes this server's next row, and returns it with the recent rows of the others, to be sent to every peer. */
extern void pgraft_rows_share(PgraftReachRows *rows, int64_t now_ms, PgraftRelayedRows *shared);

/* Keeps those of a peer's rows that are news. */
extern void pgraft_rows_receive(PgraftReachRows *rows, const PgraftRelayedRows *received, int64_t now_ms);

extern void pgraft_rows_draw(PgraftReachRows *rows, int64_t now_ms, PgraftPicture *picture);

#endif
