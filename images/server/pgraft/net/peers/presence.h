/*
 * presence.h
 *	  Tracks non-members and each server's Raft state: PRESENT, INVITE, REMOVED and LINEAGE of core/peer_message.h.
 *
 * Owns: the last presence announced by each server, and the addresses of non-members.
 * Called by: consensus/, on messages and in each loop iteration; net/membership, to find and invite servers.
 *
 * A server connects to members, known peers and pending peers. A known peer is one that it was asked to contact. A
 * pending peer is a non-member that connected first; it is dialled back while its own connection lasts. The server
 * announces its Raft state to each peer on connecting, on every change, and once a second.
 *
 * A server without Raft state joins when it is invited. A removed server that missed its removal in the log learns of
 * it here, and clears its state. One whose group a recovery has replaced learns that here too (net/raft/succession.h).
 */
#ifndef PGRAFT_PRESENCE_H
#define PGRAFT_PRESENCE_H

#include <uv.h>

#include "core/greeting.h"
#include "core/peer_message.h"

/* `removed` is called just before the process exits because the group removed this server. */
extern void pgraft_presence_init(uv_loop_t *loop, void (*removed)(void));

/* Call in each loop iteration. Exits the process if this server was removed. */
extern void pgraft_presence_tick(void);

/* A server's last announcement and its age; NULL if it has sent none since it connected. */
extern const PgraftPresence *pgraft_presence_of(int32_t node_id, int64_t *age_ms);

/* Are this server's messages accepted? Not from another group, nor from a non-member whose group is unknown. */
extern bool pgraft_presence_admits(int32_t node_id);

/* Do its Raft messages and its reports count too? Not before its volume has been checked (recall.h). */
extern bool pgraft_presence_counts(int32_t node_id);

/* Call for each greeting. libraft's stream from a new process may come before its peer connection. */
extern void pgraft_presence_greeted(const PgraftIdentity *peer);

/* Adds or forgets a known peer. Once it is a member, its address in the configuration takes precedence. */
extern void pgraft_presence_contact(int32_t node_id, const char *address);
extern void pgraft_presence_forget(int32_t node_id);

/* The address at which to dial a non-member; "": do not dial. */
extern const char *pgraft_presence_address(int32_t node_id);

/* The address that a server advertised when it connected; "" if it never did. */
extern const char *pgraft_presence_advertised(int32_t node_id);

/*
 * Notifies this incarnation of a server that the committed configuration at `index` added it. The message is dropped
 * without a connection, so the caller must repeat it.
 */
extern void pgraft_presence_invite(int32_t node_id, uint64_t index, const char *incarnation);

/* Events: a peer connected and advertised its address; a dial succeeded; a connection closed; a message arrived. */
extern void pgraft_presence_pending(int32_t node_id, const char *address);
extern void pgraft_presence_connected(int32_t node_id);
extern void pgraft_presence_disconnected(int32_t node_id);
extern void pgraft_presence_receive(int32_t from, const PgraftPeerMessage *message);

#endif
