/*
 * recall.h
 *	  Keeps a volume that was put back from voting: RECALL and MARK of core/peer_message.h (safety.md R39).
 *
 * Owns: whether each peer has been checked since it connected.
 * Called by: presence.c and consensus/.
 *
 * A server replies to each presence of its own group with the newest mark that it recalls of the sender.  The sender
 * compares that with its disk, and either gives up its Raft state or sends its present mark.  Until then its votes and
 * reports are dropped.  That takes one round trip on the sender's own connection, and waits for no disk and no third
 * server.
 */
#ifndef PGRAFT_RECALL_H
#define PGRAFT_RECALL_H

#include "core/peer_message.h"

/* Do this server's votes and reports count? */
extern bool pgraft_recall_admits(int32_t node_id);

/* The peer may be another process than the one that was checked. */
extern void pgraft_recall_doubt(int32_t node_id);

/* Call for each PRESENT. */
extern void pgraft_recall_ask(int32_t from, const PgraftPeerMessage *present);

/* A RECALL, which does not return if this server's volume was put back, and a MARK. */
extern void pgraft_recall_compare(int32_t from, const PgraftGroupMark *recalled);
extern void pgraft_recall_marked(int32_t from, const PgraftGroupMark *marked);

#endif
