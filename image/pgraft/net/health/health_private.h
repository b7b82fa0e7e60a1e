/*
 * health_private.h
 *	  What the files of this folder ask of each other.
 */
#ifndef PGRAFT_HEALTH_PRIVATE_H
#define PGRAFT_HEALTH_PRIVATE_H

#include "core/health.h"
#include "net/health/health.h"

/* health.c: as it is at this moment, which those who follow the roles are told first. */
extern const PgraftHealth *pgraft_health_now(void);

/* page.c: whether a browser asks for the page, and the page with what else its head has to say. */
extern bool pgraft_page_is_wanted(const PgraftHttpRequest *request, const PgraftHttpResponse *answer);
extern PgraftText pgraft_page(void);
extern const char pgraft_page_type[];
extern const char pgraft_page_policy[];

/* http.c: listen; false with a reason if that fails. */
extern bool pgraft_http_begin(uv_loop_t *loop, const char *host, uint16_t port, const char **why);

/* http.c: how many follow the roles, and a line for all of them. */
extern int pgraft_http_streams(void);
extern void pgraft_http_tell_streams(const PgraftText *text);

extern void pgraft_http_end(void);

#endif
