/*
 * snapshot_members.c
 *	  See snapshot_members.h.
 */
#include "net/raft/snapshot_members.h"

static int
copy_configuration(const struct raft_configuration *from, struct raft_configuration *to)
{
	int rc = 0;

	raft_configuration_init(to);
	for (unsigned i = 0; i < from->n && rc == 0; i++)
		rc = raft_configuration_add(to, from->servers[i].id, from->servers[i].address, from->servers[i].role);
	if (rc != 0)
		raft_configuration_close(to);
	return rc;
}

int
pgraft_settle_snapshot_members(struct raft *raft, bool *stale)
{
	const raft_index pending = raft->configuration_uncommitted_index;
	struct raft_event event = {.type = RAFT_CONFIGURATION, .configuration.index = pending};
	struct raft_update update;
	int rc;

	*stale = pending != 0 && pending <= raft->trail.snapshot.index;
	if (!*stale)
		return 0;
	event.time = raft->io->time(raft->io);
	event.capacity = raft->io->capacity;
	rc = copy_configuration(&raft->configuration, &event.configuration.conf);

	/* libraft keeps the copy.  The update is empty, unless a leader is no voter, which cannot be at a start. */
	return rc != 0 ? rc : raft_step(raft, &event, &update);
}
