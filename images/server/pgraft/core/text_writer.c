/*
 * text_writer.c
 *	  See text_writer.h.
 */
#define _POSIX_C_SOURCE 200809L /* gmtime_r */
#include "core/text_writer.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

void
pgraft_text_begin(PgraftText *text, char *buf, size_t size)
{
	*text = (PgraftText){.buf = buf, .size = size, .failed = size == 0};
	if (size > 0)
		buf[0] = '\0';
}

void
pgraft_text_add(PgraftText *text, const char *format, ...)
{
	const size_t left = text->size - text->used;
	va_list args;
	int length;

	if (text->failed)
		return;
	va_start(args, format);
	length = vsnprintf(text->buf + text->used, left, format, args);
	va_end(args);
	if (length < 0 || (size_t) length >= left)
	{
		text->failed = true;
		text->buf[text->used] = '\0';
	}
	else
		text->used += (size_t) length;
}

static bool
continues(unsigned char byte)
{
	return (byte & 0xc0) == 0x80;
}

/* Returns the size of the multi-byte UTF-8 character here, or 0 if it is invalid, overlong or a surrogate. */
static int
character_size(const unsigned char *at)
{
	if (at[0] >= 0xc2 && at[0] <= 0xdf && continues(at[1]))
		return 2;
	if ((at[0] & 0xf0) == 0xe0 && continues(at[1]) && continues(at[2]) && !(at[0] == 0xe0 && at[1] < 0xa0) &&
		!(at[0] == 0xed && at[1] >= 0xa0))
		return 3;
	if (at[0] >= 0xf0 && at[0] <= 0xf4 && continues(at[1]) && continues(at[2]) && continues(at[3]) &&
		!(at[0] == 0xf0 && at[1] < 0x90) && !(at[0] == 0xf4 && at[1] >= 0x90))
		return 4;
	return 0;
}

void
pgraft_text_add_json(PgraftText *text, const char *value)
{
	pgraft_text_add(text, "\"");
	for (const unsigned char *at = (const unsigned char *) value; *at != '\0';)
	{
		const int size = *at < 0x80 ? 1 : character_size(at);

		if (size == 0)
			pgraft_text_add(text, "\\ufffd");
		else if (*at < 0x20 || *at == 0x7f)
			pgraft_text_add(text, "\\u%04x", *at);
		else
			pgraft_text_add(text, "%s%.*s", *at == '"' || *at == '\\' ? "\\" : "", size, (const char *) at);
		at += size == 0 ? 1 : size;
	}
	pgraft_text_add(text, "\"");
}

void
pgraft_text_add_time(PgraftText *text, int64_t unix_ms)
{
	const time_t seconds = (time_t) (unix_ms / 1000);
	struct tm parts;
	char day[64];

	if (unix_ms <= 0 || gmtime_r(&seconds, &parts) == NULL ||
		strftime(day, sizeof day, "%Y-%m-%dT%H:%M:%S", &parts) == 0)
		pgraft_text_add(text, "null");
	else
		pgraft_text_add(text, "\"%s.%03d+00:00\"", day, (int) (unix_ms % 1000));
}
