/*
 * text_parts.h
 *	  Helpers for parsing text strictly.  sscanf() would accept blanks, signs, prefixes and overflow.
 */
#ifndef PGRAFT_TEXT_PARTS_H
#define PGRAFT_TEXT_PARTS_H

#include <inttypes.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>

#define PGRAFT_LSN_FORMAT	 "%" PRIX32 "/%" PRIX32
#define PGRAFT_LSN_ARGS(lsn) (uint32_t)((lsn) >> 32), (uint32_t) (lsn)

/* Writes the reason to err, and returns false. */
__attribute__((format(printf, 3, 4))) static inline bool
pgraft_parse_error(char *err, size_t err_size, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	(void) vsnprintf(err, err_size, format, args);
	va_end(args);
	return false;
}

/* Unlike tolower(), independent of the locale. */
static inline char
pgraft_ascii_lower(char c)
{
	return c >= 'A' && c <= 'Z' ? (char) (c - 'A' + 'a') : c;
}

static inline void
pgraft_skip_blanks(const char **text)
{
	while (**text == ' ' || **text == '\t')
		(*text)++;
}

static inline int
pgraft_digit_value(char c, unsigned base)
{
	int value = -1;

	if (c >= '0' && c <= '9')
		value = c - '0';
	else if (c >= 'a' && c <= 'f')
		value = c - 'a' + 10;
	else if (c >= 'A' && c <= 'F')
		value = c - 'A' + 10;
	return value < (int) base ? value : -1;
}

/* Parses one or more digits with a value of at most max, and advances *text past them. */
static inline bool
pgraft_take_number(const char **text, unsigned base, uint64_t max, uint64_t *value)
{
	const char *p = *text;
	int digit;

	*value = 0;
	while ((digit = pgraft_digit_value(*p, base)) >= 0)
	{
		if (*value > (max - (unsigned) digit) / base)
			return false;
		*value = *value * base + (unsigned) digit;
		p++;
	}
	if (p == *text)
		return false;
	*text = p;
	return true;
}

static inline bool
pgraft_take_char(const char **text, char c)
{
	if (**text != c)
		return false;
	(*text)++;
	return true;
}

/* A WAL position as PostgreSQL writes it: 16/B374D848. */
static inline bool
pgraft_take_lsn(const char **text, uint64_t *lsn)
{
	uint64_t high;
	uint64_t low;

	if (!pgraft_take_number(text, 16, UINT32_MAX, &high) || !pgraft_take_char(text, '/') ||
		!pgraft_take_number(text, 16, UINT32_MAX, &low))
		return false;
	*lsn = high << 32 | low;
	return true;
}

#endif
