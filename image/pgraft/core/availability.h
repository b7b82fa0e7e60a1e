/*
 * availability.h
 *	  Whether the cluster would survive the loss of its primary now, and how long clients could not write when that last happened.
 */
#ifndef PGRAFT_AVAILABILITY_H
#define PGRAFT_AVAILABILITY_H

#include "core/health.h"

/* Why a failover would not be safe, the gravest first. */
typedef enum PgraftFailoverObstacle
{
	PGRAFT_FAILOVER_SAFE = 0,
	PGRAFT_FAILOVER_NO_PRIMARY,
	PGRAFT_FAILOVER_TOO_FEW_SERVERS, /* one or two: the loss of one stops writes */
	PGRAFT_FAILOVER_TOO_FEW_READY,	 /* without the primary there would be no majority of servers that can take part */
	PGRAFT_FAILOVER_PAUSED,
	PGRAFT_FAILOVER_SETTING_NOT_IN_FORCE, /* the synchronous one: commits may be on the primary alone */
	PGRAFT_FAILOVER_TOO_FEW_CONFIRM,	  /* commits wait */
	PGRAFT_N_FAILOVER_OBSTACLES
} PgraftFailoverObstacle;

extern PgraftFailoverObstacle pgraft_failover_obstacle(const PgraftHealth *health);

/* "no_primary"; "" when it is safe. */
extern const char *pgraft_failover_obstacle_name(PgraftFailoverObstacle obstacle);

/*
 * An outage is over when this server accepts commits, and had begun when a primary, this one or another, was last known to serve clients.  So the
 * server that ends it can tell how long it was, to within a heartbeat interval.
 */
typedef struct PgraftOutage
{
	int64_t served_ms; /* when clients were last known to be served; 0: never */
	bool writable;	   /* this server, when looked at last */
	int64_t length_ms; /* of the last outage that this server has ended */
	int64_t began_ms;  /* Unix time; 0: it has ended none */
} PgraftOutage;

/* served_ms: of this moment's knowledge, 0: nobody serves; wall_ms: Unix time. */
extern void pgraft_outage_update(PgraftOutage *outage, bool writable, int64_t served_ms, int64_t now_ms,
								 int64_t wall_ms);

#endif
