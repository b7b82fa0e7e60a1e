/*
 * members_file.c
 *	  See members.h: <pgraft.data_dir>/members says where the members' PostgreSQL is, for the entry point when the server is down.
 *
 * A line each, "<id> <host> <PostgreSQL port>", of those whose port the log knows.  It is a list of whom to ask, not who is right: so it may be
 * old, but never half written.
 */
#include <stdio.h>
#include <string.h>

#include "net/clock.h"
#include "net/config.h"
#include "net/files.h"
#include "net/membership/members.h"
#include "net/raft/log.h"
#include "net/raft/raft_node.h"

#define RETRY_MS 10000

static char written[PGRAFT_MAX_NODES * (PGRAFT_ADDRESS_SIZE + 32)];
static int64_t failed_ms; /* when the last write failed; 0: it succeeded */

static void
members_describe(char *text, size_t size)
{
	const struct raft_configuration *configuration = pgraft_raft_configuration();
	size_t used = 0;

	text[0] = '\0';
	for (unsigned i = 0; i < configuration->n && i < PGRAFT_MAX_NODES; i++)
	{
		const struct raft_server *server = &configuration->servers[i];
		const PgraftMember *member = pgraft_state_member(pgraft_log_state(), (int32_t) server->id);
		char host[PGRAFT_ADDRESS_SIZE];
		char why[256];
		uint16_t port;

		if (member == NULL || !pgraft_address_parse(server->address, host, sizeof host, &port, why, sizeof why))
			continue;
		used += (size_t) snprintf(text + used, size - used, "%d %s %u\n", member->node_id, host, member->postgres_port);
	}
}

static void
write_members(const char *text)
{
	char path[sizeof pgraft_config->data_dir + 16];
	char message[sizeof path + 128];
	int rc;

	snprintf(path, sizeof path, "%s/members", pgraft_config->data_dir);
	if (written[0] == '\0' && pgraft_read_file(path, written, sizeof written) != 0)
		written[0] = '\0';
	rc = strcmp(text, written) == 0 ? 0 : pgraft_write_durably(path, text, strlen(text));
	failed_ms = rc == 0 ? 0 : pgraft_now_ms();
	if (rc == 0)
		strcpy(written, text);
	else
	{
		snprintf(message, sizeof message, "could not write \"%s\": %s; the members stand there as they were", path,
				 strerror(rc));
		pgraft_config->hooks.log(message);
	}
}

/* Waits until all committed entries are applied, because a restarted member replays its whole log. */
void
pgraft_members_write(void)
{
	char text[sizeof written];

	if (failed_ms != 0 && pgraft_now_ms() - failed_ms < RETRY_MS)
		return;
	if (raft_last_applied(pgraft_raft()) < raft_commit_index(pgraft_raft()))
		return;
	members_describe(text, sizeof text);
	if (text[0] != '\0' && strcmp(text, written) != 0)
		write_members(text);
}
