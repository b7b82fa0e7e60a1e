/*
 * log.c
 *	  See log.h.
 */
#include "tools/log.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

void
pgraft_note(const char *format, ...)
{
	char at[64];
	const time_t now = time(NULL);
	va_list values;

	(void) strftime(at, sizeof at, "%F %T %Z", localtime(&now));
	(void) fprintf(stderr, "%s pgraft-data: ", at);
	va_start(values, format);
	(void) vfprintf(stderr, format, values);
	va_end(values);
	(void) fputc('\n', stderr);
}

void
pgraft_fail(const char *format, ...)
{
	va_list values;

	(void) fputs("pgraft-data: ", stderr);
	va_start(values, format);
	(void) vfprintf(stderr, format, values);
	va_end(values);
	(void) fputc('\n', stderr);
	exit(1);
}

void *
pgraft_resize(void *memory, size_t size)
{
	void *resized = realloc(memory, size);

	if (resized == NULL)
		pgraft_fail("no memory for %zu bytes; give the server more", size);
	return resized;
}
