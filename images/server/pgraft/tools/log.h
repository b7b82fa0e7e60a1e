/*
 * log.h
 *	  The log and fatal errors of pgraft-data.  Both go to standard error, in the format of the entry point's log.
 */
#ifndef PGRAFT_TOOLS_LOG_H
#define PGRAFT_TOOLS_LOG_H

#include <stddef.h>

extern void pgraft_note(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Prints '<cause>; <fix>' and exits with status 1. */
extern void pgraft_fail(const char *format, ...) __attribute__((format(printf, 1, 2), noreturn));

/* Like realloc(), but exits on failure. */
extern void *pgraft_resize(void *memory, size_t size);

#endif
