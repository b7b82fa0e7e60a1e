/*
 * group.h
 *	  This server's place in a Raft group: forming, joining, resuming from disk, and discarding the state.
 *
 * Owns: the files of formation.h and promises.h, and the group id. Starts libraft once there is state for it.
 * Called by: consensus/ at startup, and net/peers when this server is invited or removed.
 */
#ifndef PGRAFT_GROUP_H
#define PGRAFT_GROUP_H

#include <raft/uv.h>

#include "core/peer_message.h"

/*
 * Reads the state files. Returns false, after logging why, if neither libraft nor the network may start. An error that
 * cannot be repaired is fatal.
 */
extern bool pgraft_group_read(void);

/* Resumes the group on disk, forms a new one, or waits to be added, depending on the state files. */
extern void pgraft_group_begin(uv_loop_t *loop, struct raft_uv_transport *transport);

/* See pgraft_consensus_form(). */
extern bool pgraft_group_form(char *err, size_t err_size);

/* Accepts an invitation and starts libraft with empty state. */
extern void pgraft_group_join(const PgraftMembershipNotice *invitation);

/* Persists the completion of a join and the group id. Call in each loop iteration. */
extern void pgraft_group_tick(void);

/* Marks this server's Raft state as void. The next start clears it (safety.md R4). */
extern void pgraft_group_discard(void);

/* Reports the Raft state as lost, and does not return. The server does not vote until it has been added again. */
extern void pgraft_group_distrust(const char *why);

/* The log index that added this server; 0: a founding member. */
extern uint64_t pgraft_group_joined_at(void);

/* "": unknown, or no group. */
extern const char *pgraft_group_id(void);

/* The index of the latest committed configuration known from the log or from an invitation. */
extern uint64_t pgraft_group_known_index(void);

/* Does the local log have a committed configuration newer than the invitation, with no change pending? */
extern bool pgraft_group_is_certain(void);

/* R4: true until the entry that added this server is applied. A joining server neither votes nor campaigns. */
extern bool pgraft_group_is_joining(void);

/* ---- for raft/leadership.c ---- */

/* A group formed from local data is recovering until its log has the promotion history of that data. */
extern bool pgraft_group_is_recovering(void);
extern void pgraft_group_recovered(void);

/* Generates a random group id. Returns false if no random bytes are available. */
extern bool pgraft_group_new_id(char *group_id);

#endif
