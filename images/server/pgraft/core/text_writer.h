/*
 * text_writer.h
 *	  Bounds-checked writing of text: JSON, metrics, HTTP headers and state files.
 *
 * After an overflow nothing more is written, so callers check `failed` once, at the end.
 */
#ifndef PGRAFT_TEXT_WRITER_H
#define PGRAFT_TEXT_WRITER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* buf always ends with a NUL, unless its size is 0. */
typedef struct PgraftText
{
	char *buf;
	size_t size;
	size_t used; /* without the NUL */
	bool failed;
} PgraftText;

extern void pgraft_text_begin(PgraftText *text, char *buf, size_t size);
extern void pgraft_text_add(PgraftText *text, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Appends a quoted JSON string.  Invalid UTF-8 becomes U+FFFD. */
extern void pgraft_text_add_json(PgraftText *text, const char *value);

/* Milliseconds of Unix time as a JSON string: "2026-12-21T22:17:51.123+00:00"; null for 0. */
extern void pgraft_text_add_time(PgraftText *text, int64_t unix_ms);

#endif
