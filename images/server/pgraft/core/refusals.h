/*
 * refusals.h
 *	  Rate-limits log messages about refused connections: one per host and interval, for a bounded number of hosts.
 *
 * Clients must not be able to flood the log, however many addresses they use.
 */
#ifndef PGRAFT_REFUSALS_H
#define PGRAFT_REFUSALS_H

#include <stdbool.h>
#include <stdint.h>

#define PGRAFT_REFUSAL_HOSTS	   16
#define PGRAFT_REFUSAL_HOST_SIZE   64
#define PGRAFT_REFUSAL_INTERVAL_MS 10000

typedef struct PgraftRefusedHost
{
	char host[PGRAFT_REFUSAL_HOST_SIZE]; /* "": unused */
	int64_t logged_ms;
	uint64_t unlogged; /* refusals suppressed since logged_ms */
} PgraftRefusedHost;

/* Initialize with zeros. */
typedef struct PgraftRefusals
{
	PgraftRefusedHost hosts[PGRAFT_REFUSAL_HOSTS];
	PgraftRefusedHost others; /* shared by all hosts that found no free slot */
} PgraftRefusals;

/*
 * Counts a refusal for host (without the port), and returns whether to log it.  If so, *unlogged is the number
 * suppressed since the last message, and *crowd is true if that number covers all hosts without a slot.  now_ms must be
 * positive.
 */
extern bool pgraft_refusals_note(PgraftRefusals *refusals, const char *host, int64_t now_ms, uint64_t *unlogged,
								 bool *crowd);

#endif
