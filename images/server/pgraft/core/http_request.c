/*
 * http_request.c
 *	  See http_request.h.  RFC 9112, as far as it matters here; a line may end without a carriage return.
 */
#include "core/http_request.h"

#include <inttypes.h>
#include <string.h>

#include "core/text_parts.h"

bool
pgraft_span_is(PgraftSpan span, const char *text)
{
	return span.size == strlen(text) && memcmp(span.at, text, span.size) == 0;
}

/* Ignores the case of span.  text must be lower case. */
static bool
begins_with(PgraftSpan span, const char *text)
{
	const size_t size = strlen(text);

	if (span.size < size)
		return false;
	for (size_t i = 0; i < size; i++)
		if (pgraft_ascii_lower(span.at[i]) != text[i])
			return false;
	return true;
}

static bool
is_named(PgraftSpan span, const char *name)
{
	return span.size == strlen(name) && begins_with(span, name);
}

static bool
has_word(PgraftSpan span, const char *word)
{
	for (; span.size > 0; span.at++, span.size--)
		if (begins_with(span, word))
			return true;
	return false;
}

/* Consumes the separator and returns the part before it, or all of rest if there is no separator. */
static PgraftSpan
take_until(PgraftSpan *rest, char separator)
{
	const char *end = rest->size == 0 ? NULL : memchr(rest->at, separator, rest->size);
	const PgraftSpan taken = {.at = rest->at, .size = end == NULL ? rest->size : (size_t) (end - rest->at)};
	const size_t gone = end == NULL ? taken.size : taken.size + 1;

	rest->at += gone;
	rest->size -= gone;
	return taken;
}

static PgraftSpan
take_line(PgraftSpan *rest)
{
	PgraftSpan line = take_until(rest, '\n');

	if (line.size > 0 && line.at[line.size - 1] == '\r')
		line.size--;
	return line;
}

/* Counts the bytes of empty lines before a request, which are ignored. */
static size_t
blank_size(const char *bytes, size_t size)
{
	size_t n = 0;

	while (n < size && (bytes[n] == '\r' || bytes[n] == '\n'))
		n++;
	return n;
}

/* Returns the offset after the empty line that ends the headers, or 0 if that line has not arrived. */
static size_t
head_size(const char *bytes, size_t size, size_t from)
{
	for (size_t i = from; i < size; i++)
	{
		if (bytes[i] != '\n')
			continue;
		if (i + 1 < size && bytes[i + 1] == '\n')
			return i + 2;
		if (i + 2 < size && bytes[i + 1] == '\r' && bytes[i + 2] == '\n')
			return i + 3;
	}
	return 0;
}

static bool
is_printable(PgraftSpan span)
{
	for (size_t i = 0; i < span.size; i++)
		if (((unsigned char) span.at[i] < 0x20 && span.at[i] != '\t') || span.at[i] == 0x7f)
			return false;
	return true;
}

static PgraftHttpMethod
method_of(PgraftSpan name)
{
	if (pgraft_span_is(name, "GET"))
		return PGRAFT_HTTP_GET;
	if (pgraft_span_is(name, "HEAD"))
		return PGRAFT_HTTP_HEAD;
	return pgraft_span_is(name, "OPTIONS") ? PGRAFT_HTTP_OPTIONS : PGRAFT_HTTP_OTHER;
}

static bool
read_request_line(PgraftSpan line, PgraftHttpRequest *request)
{
	const PgraftSpan method = take_until(&line, ' ');
	PgraftSpan target = take_until(&line, ' ');

	if (method.size == 0 || target.size == 0 || target.at[0] != '/')
		return false;
	if (!begins_with(line, "http/1.") || line.size != strlen("HTTP/1.1") || line.at[7] < '0' || line.at[7] > '9')
		return false;
	request->method = method_of(method);
	request->keep_alive = line.at[7] != '0';
	request->path = take_until(&target, '?');
	request->query = target;
	return true;
}

static bool
read_header(PgraftSpan line, PgraftHttpRequest *request, bool *has_body)
{
	const PgraftSpan whole = line;
	const PgraftSpan name = take_until(&line, ':');

	/* This also rejects obsolete line folding. */
	if (name.size == 0 || name.size == whole.size || memchr(name.at, ' ', name.size) != NULL ||
		memchr(name.at, '\t', name.size) != NULL)
		return false;
	if (is_named(name, "connection"))
	{
		if (has_word(line, "close"))
			request->keep_alive = false;
		else if (has_word(line, "keep-alive"))
			request->keep_alive = true;
	}
	else if (is_named(name, "accept"))
		request->wants_html |= has_word(line, "text/html");
	else if (is_named(name, "content-length") || is_named(name, "transfer-encoding"))
		*has_body = true;
	return true;
}

static PgraftHttpResult
read_head(PgraftSpan head, PgraftHttpRequest *request)
{
	const PgraftSpan first = take_line(&head);
	bool has_body = false;

	if (!is_printable(first) || !read_request_line(first, request))
		return PGRAFT_HTTP_INVALID;
	for (PgraftSpan line = take_line(&head); line.size > 0; line = take_line(&head))
		if (!is_printable(line) || !read_header(line, request, &has_body))
			return PGRAFT_HTTP_INVALID;
	if (has_body)
		request->keep_alive = false;
	return PGRAFT_HTTP_COMPLETE;
}

PgraftHttpResult
pgraft_http_read(const char *bytes, size_t size, size_t seen, PgraftHttpRequest *request)
{
	const size_t blank = blank_size(bytes, size);
	const size_t from = seen < blank + 2 ? blank : seen - 2;
	size_t end;

	memset(request, 0, sizeof *request);
	if (blank == size)
		return PGRAFT_HTTP_INCOMPLETE;

	/* Reject other protocols such as TLS now, instead of waiting for an empty line that never comes. */
	if (bytes[blank] < 'A' || bytes[blank] > 'Z')
		return PGRAFT_HTTP_INVALID;
	end = head_size(bytes, size, from);
	if (end == 0)
		return PGRAFT_HTTP_INCOMPLETE;
	request->size = end;
	return read_head((PgraftSpan){.at = bytes + blank, .size = end - blank}, request);
}

PgraftSpan
pgraft_query_value(PgraftSpan query, const char *name)
{
	while (query.size > 0)
	{
		PgraftSpan value = take_until(&query, '&');

		if (pgraft_span_is(take_until(&value, '='), name))
			return value;
	}
	return (PgraftSpan){0};
}

static const char *
reason_of(int status)
{
	switch (status)
	{
		case 200:
			return "OK";
		case 400:
			return "Bad Request";
		case 404:
			return "Not Found";
		case 405:
			return "Method Not Allowed";
		case 431:
			return "Request Header Fields Too Large";
		case 500:
			return "Internal Server Error";
		default:
			return "Service Unavailable";
	}
}

void
pgraft_http_write_head(PgraftText *text, int status, const char *type, int64_t length, bool keep_alive)
{
	pgraft_text_add(text, "HTTP/1.1 %d %s\r\nCache-Control: no-store\r\n", status, reason_of(status));
	if (type != NULL)
		pgraft_text_add(text, "Content-Type: %s\r\n", type);
	if (length >= 0)
		pgraft_text_add(text, "Content-Length: %" PRId64 "\r\n", length);
	if (status == 405)
		pgraft_text_add(text, "Allow: GET, HEAD, OPTIONS\r\n");
	pgraft_text_add(text, "Connection: %s\r\n\r\n", keep_alive ? "keep-alive" : "close");
}

void
pgraft_http_add_header(PgraftText *head, const char *name, const char *value)
{
	static const char end[] = "\r\n";

	if (head->failed)
		return;
	head->used -= sizeof end - 1;
	pgraft_text_add(head, "%s: %s%s%s", name, value, end, end);
}
