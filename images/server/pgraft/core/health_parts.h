/*
 * health_parts.h
 *	  Functions shared by health.c and the files that write response bodies.
 */
#ifndef PGRAFT_HEALTH_PARTS_H
#define PGRAFT_HEALTH_PARTS_H

#include "core/health.h"

/* health_json.c: this server's status, the cluster's members, and the promotion history. */
extern void pgraft_write_status(PgraftText *text, const PgraftHealth *health);
extern void pgraft_write_cluster(PgraftText *text, const PgraftHealth *health);
extern void pgraft_write_history(PgraftText *text, const PgraftHealth *health);

/* health_json.c: the name of a member as a JSON string, and "running", "starting" or "stopped". */
extern void pgraft_write_member_name(PgraftText *text, const PgraftHealth *health, int32_t node_id);
extern const char *pgraft_state_of_server(const PgraftServerFacts *server);

/* health_overview.c: the data for the page at "/" (net/health/page.html). */
extern void pgraft_write_overview(PgraftText *text, const PgraftHealth *health);

/* health_metrics.c */
extern void pgraft_write_metrics(PgraftText *text, const PgraftHealth *health);

/* health_network.c: the samples of pgraft_link_broken.  An unchecked link has none. */
extern void pgraft_write_link_samples(PgraftText *text, const PgraftHealth *health);

/* health.c */
extern int pgraft_health_voters(const PgraftHealth *health);

/* Does a commit wait for every standby, rather than for a quorum of them? */
extern bool pgraft_health_waits_for_all(const PgraftHealth *health);

/* Is this server a report replica that no recovery has made a voter? */
extern bool pgraft_health_is_report_replica(const PgraftHealth *health);

#endif
