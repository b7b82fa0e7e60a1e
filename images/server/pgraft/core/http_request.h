/*
 * http_request.h
 *	  Parses HTTP/1.0 and 1.1 requests, and writes response headers.
 *
 * Only the headers that matter for health checks, monitoring and browsers are interpreted.  A request with a body gets
 * a response, and then its connection is closed: the body is never read, and must not be parsed as the next request.
 */
#ifndef PGRAFT_HTTP_REQUEST_H
#define PGRAFT_HTTP_REQUEST_H

#include <stdbool.h>
#include <stddef.h>

#include "core/text_writer.h"

/* The maximum size of a request, in bytes. */
#define PGRAFT_HTTP_REQUEST_SIZE 8192

typedef enum PgraftHttpMethod
{
	PGRAFT_HTTP_OTHER = 0,
	PGRAFT_HTTP_GET,
	PGRAFT_HTTP_HEAD,
	PGRAFT_HTTP_OPTIONS
} PgraftHttpMethod;

typedef enum PgraftHttpResult
{
	PGRAFT_HTTP_INCOMPLETE = 0, /* more bytes are needed */
	PGRAFT_HTTP_COMPLETE,
	PGRAFT_HTTP_INVALID
} PgraftHttpResult;

/* A slice of the input, not NUL-terminated. */
typedef struct PgraftSpan
{
	const char *at;
	size_t size;
} PgraftSpan;

typedef struct PgraftHttpRequest
{
	PgraftHttpMethod method;
	PgraftSpan path;  /* begins with "/", as it was sent */
	PgraftSpan query; /* after the "?"; size 0: none */
	bool keep_alive;  /* more requests may come */
	bool wants_html;  /* a browser */
	size_t size;	  /* bytes consumed; the next request starts there */
} PgraftHttpRequest;

/*
 * Parses the first request in bytes.  seen is the size at the previous call, which returned INCOMPLETE.  It avoids
 * rescanning a request that arrives byte by byte.
 */
extern PgraftHttpResult pgraft_http_read(const char *bytes, size_t size, size_t seen, PgraftHttpRequest *request);

extern bool pgraft_span_is(PgraftSpan span, const char *text);

/* Returns the value of a query parameter; .at is NULL if the parameter is absent. */
extern PgraftSpan pgraft_query_value(PgraftSpan query, const char *name);

/* With a negative length, the body lasts until the connection closes. */
extern void pgraft_http_write_head(PgraftText *text, int status, const char *type, int64_t length, bool keep_alive);

/* Adds a header after pgraft_http_write_head(). */
extern void pgraft_http_add_header(PgraftText *head, const char *name, const char *value);

#endif
