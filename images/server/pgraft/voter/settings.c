/*
 * settings.c
 *	  See settings.h.
 */
#include "voter/settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The defaults of the entry point (images/server/node/postgres/addresses.sh). */
#define POSTGRES_PORT  "5432"
#define HEALTH_ADDRESS "0.0.0.0:8008"

static const char *
environment_or(const char *name, const char *otherwise)
{
	const char *value = getenv(name);

	return value == NULL || value[0] == '\0' ? otherwise : value;
}

static const char *
environment(const char *name)
{
	return environment_or(name, "");
}

/* Returns the milliseconds in a PostgreSQL time unit, or 0 for an unknown unit. */
static unsigned
unit(const char *text)
{
	static const struct
	{
		const char *name;
		unsigned ms;
	} units[] = {{"'", 1}, {"ms'", 1}, {"s'", 1000}, {"min'", 60000}};

	text += strspn(text, " ");
	for (size_t i = 0; i < sizeof units / sizeof units[0]; i++)
		if (strncmp(text, units[i].name, strlen(units[i].name)) == 0)
			return units[i].ms;
	return 0;
}

/* Returns the text after the opening quote in the last line that sets name, or NULL. */
static const char *
value_in(const char *lines, const char *name)
{
	const size_t size = strlen(name);
	const char *value = NULL;

	for (const char *line = lines; line != NULL; line = strchr(line, '\n'))
	{
		line += *line == '\n';
		if (strncmp(line, name, size) == 0 && strncmp(line + size, " = '", 4) == 0)
			value = line + size + 4;
	}
	return value;
}

/* Returns the number or milliseconds in the last line "name = 'value'", or `otherwise` if it is absent or invalid. */
static unsigned
numeric_setting(const char *lines, const char *name, unsigned otherwise)
{
	const char *value = value_in(lines, name);
	char *end;
	double number;

	if (value == NULL)
		return otherwise;
	number = strtod(value, &end) * unit(end);
	return number >= 1 && number <= 1e6 ? (unsigned) (number + 0.5) : otherwise;
}

/* An invalid address disables the endpoint.  PostgreSQL will report the error. */
static void
read_health_address(PgraftConsensusConfig *config, const char *lines)
{
	const char *value = value_in(lines, "pgraft.health_address");
	char address[PGRAFT_ADDRESS_SIZE];
	char host[PGRAFT_ADDRESS_SIZE];
	char why[256];

	if (value != NULL)
		snprintf(address, sizeof address, "%.*s", (int) strcspn(value, "'\n"), value);
	else
		snprintf(address, sizeof address, "%s", environment_or("PGRAFT_HEALTH_ADDRESS", HEALTH_ADDRESS));
	if (pgraft_address_parse(address, host, sizeof host, &config->health_port, why, sizeof why))
		snprintf(config->health_host, sizeof config->health_host, "%.63s", host);
	else
		config->health_port = 0;
}

static bool
read_identity(PgraftIdentity *self, char *why, size_t why_size)
{
	const char *name = environment("PGRAFT_NAME");
	const char *address = environment("PGRAFT_ADVERTISE_ADDRESS");
	char host[PGRAFT_ADDRESS_SIZE];
	uint16_t port;

	self->node_id = atoi(environment("PGRAFT_NODE_ID"));
	self->postgres_port = (uint16_t) atoi(environment_or("PGPORT", POSTGRES_PORT));
	if (self->node_id < 1 || self->node_id > PGRAFT_MAX_NODES || !pgraft_name_valid(name))
	{
		snprintf(why, why_size, "PGRAFT_NODE_ID or PGRAFT_NAME is not that of a server");
		return false;
	}
	if (!pgraft_address_parse(address, host, sizeof host, &port, why, why_size))
		return false;
	strcpy(self->name, name);
	strcpy(self->address, address);
	return true;
}

bool
pgraft_voter_settings(PgraftConsensusConfig *config, char *why, size_t why_size)
{
	const char *lines = environment("PGRAFT_POSTGRES_SETTINGS");
	char host[PGRAFT_ADDRESS_SIZE];

	if (!read_identity(&config->self, why, why_size) ||
		!pgraft_address_parse(environment("PGRAFT_LISTEN_ADDRESS"), host, sizeof host, &config->listen_port, why,
							  why_size))
		return false;
	snprintf(config->listen_host, sizeof config->listen_host, "%.63s", host);
	read_health_address(config, lines);
	snprintf(config->links_file, sizeof config->links_file, "%s", environment("PGRAFT_LINKS_FILE"));
	config->report_replica = environment("PGRAFT_IS_REPORT_REPLICA")[0] != '\0';
	config->election_timeout_ms = numeric_setting(lines, "pgraft.election_timeout", PGRAFT_ELECTION_TIMEOUT_MS);
	config->heartbeat_interval_ms = numeric_setting(lines, "pgraft.heartbeat_interval", PGRAFT_HEARTBEAT_INTERVAL_MS);
	config->snapshot_threshold = numeric_setting(lines, "pgraft.snapshot_threshold", PGRAFT_SNAPSHOT_THRESHOLD);
	config->trailing_entries = numeric_setting(lines, "pgraft.trailing_entries", PGRAFT_TRAILING_ENTRIES);
	return true;
}
