/*
 * member_names.c
 *	  See members.h.
 *
 * Every server learns identities from authenticated greetings, and the leader commits those that the log lacks. A
 * member with a new incarnation no longer has the data that the quorum counted on. It must be removed and added again,
 * not just updated (safety.md R4). The leader does that automatically if the member also lost its Raft state. Otherwise
 * the data was replaced by hand.
 */
#include <stdio.h>
#include <string.h>

#include "net/config.h"
#include "net/membership/members.h"
#include "net/peers/presence.h"
#include "net/raft/log.h"
#include "net/raft/raft_node.h"

static PgraftIdentity met[PGRAFT_MAX_NODES + 1]; /* by node id; node_id 0: unknown */
static bool mismatch_logged[PGRAFT_MAX_NODES + 1];
static bool proposing; /* a MEMBER entry is waiting to be committed */

static void
log_mismatch(const PgraftIdentity *peer)
{
	char message[256];
	int64_t age_ms;
	const PgraftPresence *presence = pgraft_presence_of(peer->node_id, &age_ms);

	if (mismatch_logged[peer->node_id] || presence == NULL || !presence->formed)
		return;
	mismatch_logged[peer->node_id] = true;
	snprintf(message, sizeof message,
			 "member %d (%s) has other data than the member of that id had, but kept its Raft state: remove it and add "
			 "it anew",
			 peer->node_id, peer->name);
	pgraft_config->hooks.log(message);
}

void
pgraft_members_met(const PgraftIdentity *peer)
{
	if (peer->node_id >= 1 && peer->node_id <= PGRAFT_MAX_NODES)
		met[peer->node_id] = *peer;
}

const PgraftIdentity *
pgraft_members_identity(int32_t node_id)
{
	return &met[node_id];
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
	(void) unused;
	(void) committed;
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
		const PgraftIdentity *peer = &met[id];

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
