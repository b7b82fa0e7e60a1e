/*
 * availability.h
 *	  Decides whether a failover would be safe now, and measures the last write outage.
 */
#ifndef PGRAFT_AVAILABILITY_H
#define PGRAFT_AVAILABILITY_H

#include "core/health.h"

/* Reasons why a failover would not be safe, the most serious first. */
typedef enum PgraftFailoverObstacle
{
	PGRAFT_FAILOVER_SAFE = 0,
	PGRAFT_FAILOVER_NO_PRIMARY,
	PGRAFT_FAILOVER_TOO_FEW_SERVERS, /* one or two voters: losing one stops writes */
	PGRAFT_FAILOVER_TOO_FEW_READY,	 /* the ready standbys are not a majority */
	PGRAFT_FAILOVER_PAUSED,
	PGRAFT_FAILOVER_SETTING_NOT_IN_FORCE, /* synchronous_standby_names: commits may be on the primary only */
	PGRAFT_FAILOVER_TOO_FEW_CONFIRM,	  /* without the primary, too few standbys would confirm commits */
	PGRAFT_FAILOVER_STANDBYS_APART,		  /* no standby is reached by enough of the others (R37) */
	PGRAFT_N_FAILOVER_OBSTACLES
} PgraftFailoverObstacle;

extern PgraftFailoverObstacle pgraft_failover_obstacle(const PgraftHealth *health);

/* Returns a name such as "no_primary", or "" if failover is safe. */
extern const char *pgraft_failover_obstacle_name(PgraftFailoverObstacle obstacle);

/*
 * An outage begins when any primary was last known to serve clients, and ends when this server accepts commits.  The
 * server that ends it therefore knows its length to within a heartbeat interval.
 */
typedef struct PgraftOutage
{
	int64_t served_ms; /* when clients were last known to be served; 0: never */
	bool writable;	   /* this server was writable at the last update */
	int64_t length_ms; /* length of the last outage that this server ended */
	int64_t began_ms;  /* its start, Unix time; 0: no outage yet */
} PgraftOutage;

/* served_ms is the last time that a primary is known to have served, 0 if none serves.  wall_ms is Unix time. */
extern void pgraft_outage_update(PgraftOutage *outage, bool writable, int64_t served_ms, int64_t now_ms,
								 int64_t wall_ms);

#endif
