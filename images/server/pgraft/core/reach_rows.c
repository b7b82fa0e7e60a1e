/*
 * reach_rows.c
 *	  See reach_rows.h.
 */
#include "core/reach_rows.h"

#include <string.h>

#define SHORTEST_UNIT_MS 1000
#define FAILING_UNITS	 2 /* attempts fail for this long before a row says NO */
#define RECENT_UNITS	 4
#define APART_UNITS		 5 /* more than RECENT_UNITS, so that the row of a dead server is gone first */

void
pgraft_rows_init(PgraftReachRows *rows, int32_t self, unsigned election_timeout_ms)
{
	memset(rows, 0, sizeof *rows);
	rows->self = self;
	rows->unit_ms = election_timeout_ms > SHORTEST_UNIT_MS ? election_timeout_ms : SHORTEST_UNIT_MS;
	rows->measured.known = true;
}

void
pgraft_rows_measure(PgraftReachRows *rows, int32_t to, PgraftPort port, PgraftReach result, int64_t now_ms)
{
	int64_t *failing_ms = &rows->failing_ms[port][to];

	if (result != PGRAFT_REACH_NO)
		*failing_ms = 0;
	else if (*failing_ms == 0)
		*failing_ms = now_ms;
	if (result != PGRAFT_REACH_NO || now_ms - *failing_ms >= FAILING_UNITS * rows->unit_ms)
		rows->measured.reaches[port][to] = (uint8_t) result;
}

/* Drops the old rows, and times the broken links. */
static void
advance(PgraftReachRows *rows, int64_t now_ms)
{
	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
		if (now_ms - rows->made_ms[id] >= RECENT_UNITS * rows->unit_ms)
			rows->reported.rows[id] = (PgraftReachRow){0};
	for (int32_t from = 1; from <= PGRAFT_MAX_NODES; from++)
		for (PgraftPort port = 0; port < PGRAFT_N_PORTS; port++)
			for (int32_t to = 1; to <= PGRAFT_MAX_NODES; to++)
			{
				int64_t *apart_ms = &rows->apart_ms[from][port][to];

				if (!pgraft_reach_apart(&rows->reported, from, to, port))
					*apart_ms = 0;
				else if (*apart_ms == 0)
					*apart_ms = now_ms;
			}
}

static void
keep(PgraftReachRows *rows, const PgraftRelayedRow *relayed, int64_t now_ms)
{
	rows->reported.rows[relayed->node_id] = relayed->row;
	rows->serial[relayed->node_id] = relayed->serial;
	rows->made_ms[relayed->node_id] = now_ms - relayed->age_ms;
}

void
pgraft_rows_share(PgraftReachRows *rows, int64_t now_ms, PgraftRelayedRows *shared)
{
	/* The clock outlives the process, so the rows of a restarted server are newer than its last ones. */
	const uint64_t last = rows->serial[rows->self];
	const uint64_t serial = (uint64_t) now_ms > last ? (uint64_t) now_ms : last + 1;

	advance(rows, now_ms);
	keep(rows, &(PgraftRelayedRow){.node_id = rows->self, .serial = serial, .row = rows->measured}, now_ms);
	shared->n = 0;
	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
		if (rows->reported.rows[id].known)
			shared->rows[shared->n++] = (PgraftRelayedRow){.node_id = id,
														   .serial = rows->serial[id],
														   .age_ms = (uint32_t) (now_ms - rows->made_ms[id]),
														   .row = rows->reported.rows[id]};
}

/* An age leaves out the time on the wire, so it cannot order rows, and the echo of a row must not renew it. */
static bool
is_news(const PgraftReachRows *rows, const PgraftRelayedRow *relayed)
{
	const int32_t id = relayed->node_id;

	if (id == rows->self || relayed->age_ms >= RECENT_UNITS * rows->unit_ms)
		return false;
	return rows->reported.rows[id].known ? relayed->serial > rows->serial[id] : relayed->serial != rows->serial[id];
}

void
pgraft_rows_receive(PgraftReachRows *rows, const PgraftRelayedRows *received, int64_t now_ms)
{
	advance(rows, now_ms);
	for (int i = 0; i < received->n; i++)
		if (is_news(rows, &received->rows[i]))
			keep(rows, &received->rows[i], now_ms);
}

void
pgraft_rows_draw(PgraftReachRows *rows, int64_t now_ms, PgraftPicture *picture)
{
	advance(rows, now_ms);
	*picture = rows->reported;
	for (int32_t from = 1; from <= PGRAFT_MAX_NODES; from++)
		for (PgraftPort port = 0; port < PGRAFT_N_PORTS; port++)
			for (int32_t to = 1; to <= PGRAFT_MAX_NODES; to++)
			{
				const int64_t apart_ms = rows->apart_ms[from][port][to];

				if (apart_ms != 0 && now_ms - apart_ms < APART_UNITS * rows->unit_ms)
					picture->rows[from].reaches[port][to] = PGRAFT_REACH_UNKNOWN;
			}
}
