/*
 * members.h
 *	  Member details that libraft's configuration lacks: name, PostgreSQL port, and data incarnation.
 *
 * Owns: the identities of authenticated peers, and the file `members`.
 * Called by: consensus/, after a greeting and in each loop iteration.
 */
#ifndef PGRAFT_MEMBERS_H
#define PGRAFT_MEMBERS_H

#include "core/greeting.h"

/* Stores and looks up a peer's identity. Its node_id is 0 if the peer has never authenticated. */
extern void pgraft_members_set_identity(const PgraftIdentity *peer);
extern const PgraftIdentity *pgraft_members_identity(int32_t node_id);

/* Proposes the next identity that the log lacks. Call in each loop iteration if pgraft_leadership_is_certain(). */
extern void pgraft_members_propose(void);

/*
 * Updates <data_dir>/members, from which the entry point finds the other servers while PostgreSQL is down. Call in each
 * loop iteration while libraft runs.
 *
 * The file has a line "<id> <host> <PostgreSQL port>" for each member whose port is in the log. It only lists servers
 * to ask, so it may be stale, but it is never partly written.
 */
extern void pgraft_members_write(void);

#endif
