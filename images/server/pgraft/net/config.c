/*
 * config.c
 *	  See config.h.
 */
#include "net/config.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static PgraftConsensusConfig current;
const PgraftConsensusConfig *const pgraft_config = &current;

void
pgraft_config_set(const PgraftConsensusConfig *config)
{
	current = *config;
}

void
pgraft_logf(const char *format, ...)
{
	char message[1500];
	va_list args;

	va_start(args, format);
	vsnprintf(message, sizeof message, format, args);
	va_end(args);
	current.hooks.log(message);
}

void
pgraft_fatal(const char *what, const char *why)
{
	char message[1500];

	snprintf(message, sizeof message, "could not %s: %s", what, why);
	current.hooks.fatal(message);
}

void
pgraft_expect(const char *what, int rc)
{
	if (rc != 0)
		pgraft_fatal(what, strerror(rc));
}
