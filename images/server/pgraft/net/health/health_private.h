/*
 * health_private.h
 *	  Shared between health.c and http.c.
 */
#ifndef PGRAFT_HEALTH_PRIVATE_H
#define PGRAFT_HEALTH_PRIVATE_H

#include "core/health.h"
#include "net/health/health.h"

/* health.c: returns the current health, after broadcasting any role change. */
extern const PgraftHealth *pgraft_health_now(void);

/* http.c: starts listening. Returns false and sets *why on failure. */
extern bool pgraft_http_begin(uv_loop_t *loop, const char *host, uint16_t port, const char **why);

/* http.c: sends text to every client of the role stream. */
extern void pgraft_http_broadcast(const PgraftText *text);

/* http.c: call once, and only if pgraft_http_begin() succeeded. */
extern void pgraft_http_end(void);

#endif
