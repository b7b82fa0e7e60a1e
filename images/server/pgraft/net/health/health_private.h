/*
 * health_private.h
 *	  Shared between the files of this folder.
 */
#ifndef PGRAFT_HEALTH_PRIVATE_H
#define PGRAFT_HEALTH_PRIVATE_H

#include "core/health.h"
#include "net/health/health.h"

/* health.c: returns the current health, after broadcasting any role change. */
extern const PgraftHealth *pgraft_health_now(void);

/* health.c: brings the gauges of that health up to date. */
extern void pgraft_health_measure(void);

/* gauges.c */
extern PgraftGauges pgraft_read_gauges(void);

/* http.c: starts listening. Returns false and sets *why on failure. */
extern bool pgraft_http_begin(uv_loop_t *loop, const char *host, uint16_t port, const char **why);

/* http.c: sends text to every client of the role stream. */
extern void pgraft_http_broadcast(const PgraftText *text);

/* http.c: call once, and only if pgraft_http_begin() succeeded. */
extern void pgraft_http_end(void);

#endif
