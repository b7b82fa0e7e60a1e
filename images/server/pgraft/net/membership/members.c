/*
 * members.c
 *	  See members.h.
 *
 * Every server learns identities from authenticated greetings, and the leader commits those that the log lacks. A
 * member with a new incarnation no longer has the data that the quorum counted on. It must be removed and added again,
 * not just updated (safety.md R4). The leader does that automatically if the member also lost its Raft state. Otherwise
 * the data was replaced by hand.
 */
#include "net/membership/members.h"

#include <stdio.h>
#include <string.h>

#include "net/clock.h"
#include "net/config.h"
#include "net/files.h"
#include "net/peers/presence.h"
#include "net/raft/log.h"
#include "net/raft/raft_node.h"

#define RETRY_MS 10000

static PgraftIdentity identities[PGRAFT_MAX_NODES + 1]; /* by node id; node_id 0: unknown */
static bool mismatch_logged[PGRAFT_MAX_NODES + 1];
static bool proposing; /* a MEMBER entry is waiting to be committed */

static char written[PGRAFT_MAX_NODES * (PGRAFT_ADDRESS_SIZE + 32)];
static int64_t failed_ms; /* when the last write failed; 0: it succeeded */

/* ---- identities ---- */

static void
log_mismatch(const PgraftIdentity *peer)
{
	int64_t age_ms;
	const PgraftPresence *presence = pgraft_presence_of(peer->node_id, &age_ms);

	if (mismatch_logged[peer->node_id] || presence == NULL || !presence->formed)
		return;
	mismatch_logged[peer->node_id] = true;
	pgraft_logf(
		"member %d (%s) has other data than the member of that id had, but kept its Raft state: remove it and add "
		"it again",
		peer->node_id, peer->name);
}

void
pgraft_members_set_identity(const PgraftIdentity *peer)
{
	if (peer->node_id >= 1 && peer->node_id <= PGRAFT_MAX_NODES)
		identities[peer->node_id] = *peer;
}

const PgraftIdentity *
pgraft_members_identity(int32_t node_id)
{
	return &identities[node_id];
}

static bool
log_lacks(const PgraftIdentity *peer)
{
	const PgraftMember *member = pgraft_state_member(pgraft_log_state(), peer->node_id);

	if (member == NULL)
		return true;
	if (member->incarnation[0] != '\0' && strcmp(member->incarnation, peer->incarnation) != 0)
	{
		log_mismatch(peer);
		return false;
	}
	return strcmp(member->incarnation, peer->incarnation) != 0 || strcmp(member->name, peer->name) != 0 ||
		   member->postgres_port != peer->postgres_port;
}

static void
member_committed(uint64_t unused, bool committed)
{
	proposing = false;
}

void
pgraft_members_propose(void)
{
	static PgraftEntry entry;

	if (proposing)
		return;
	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
	{
		const PgraftIdentity *peer = &identities[id];

		if (peer->node_id == 0 || pgraft_raft_server(id) == NULL || !log_lacks(peer))
			continue;
		memset(&entry, 0, sizeof entry);
		entry.type = PGRAFT_ENTRY_MEMBER;
		entry.node_id = id;
		entry.u.member.node_id = id;
		entry.u.member.postgres_port = peer->postgres_port;
		strcpy(entry.u.member.name, peer->name);
		strcpy(entry.u.member.incarnation, peer->incarnation);
		proposing = true;
		pgraft_log_propose(&entry, member_committed, 0);
		return;
	}
}

/* ---- the members file ---- */

static void
format_members(char *text, size_t size)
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
	int rc;

	snprintf(path, sizeof path, "%s/members", pgraft_config->data_dir);
	if (written[0] == '\0' && pgraft_read_file(path, written, sizeof written) != 0)
		written[0] = '\0';
	rc = strcmp(text, written) == 0 ? 0 : pgraft_write_durably(path, text, strlen(text));
	failed_ms = rc == 0 ? 0 : pgraft_now_ms();
	if (rc == 0)
		strcpy(written, text);
	else
		pgraft_logf("could not write \"%s\": %s; the file keeps the previous members", path, strerror(rc));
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
	format_members(text, sizeof text);
	if (text[0] != '\0' && strcmp(text, written) != 0)
		write_members(text);
}
