/*
 * snapshot_members.h
 *	  Keeps the members in libraft's snapshots up to date.
 *
 * libraft applies entries, takes a snapshot, and only then notes that a configuration among them is committed.  Such a
 * snapshot has the former members.  After a restart from it, the newer configuration is never applied again, so it
 * stays pending and blocks every transfer and every change of the members.
 */
#ifndef PGRAFT_SNAPSHOT_MEMBERS_H
#define PGRAFT_SNAPSHOT_MEMBERS_H

#include <stdbool.h>

#include "net/libraft.h"

/*
 * Call after raft_start().  If the snapshot covers the pending configuration, tells libraft that it is committed and
 * sets *stale.  Returns libraft's error code.
 */
extern int pgraft_settle_snapshot_members(struct raft *raft, bool *stale);

#endif
