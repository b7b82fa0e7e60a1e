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

/* page.c: whether a browser asks for the page, and the page with what else its head has to say. */
extern bool pgraft_page_is_wanted(const PgraftHttpRequest *request, const PgraftHttpResponse *answer);
extern PgraftText pgraft_page(void);
extern const char pgraft_page_type[];
extern const char pgraft_page_policy[];

/* http.c: starts listening. Returns false and sets *why on failure. */
extern bool pgraft_http_begin(uv_loop_t *loop, const char *host, uint16_t port, const char **why);

/* http.c: sends text to every client of the role stream. */
extern int pgraft_http_streams(void);
extern void pgraft_http_tell_streams(const PgraftText *text);

extern void pgraft_http_end(void);

#endif
