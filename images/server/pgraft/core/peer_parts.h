/*
 * peer_parts.h
 *	  The interface between peer_message.c and peer_membership.c.
 */
#ifndef PGRAFT_PEER_PARTS_H
#define PGRAFT_PEER_PARTS_H

#include "core/bytes.h"
#include "core/peer_message.h"

/* These handle the body of every type except HEARTBEAT and ACK.  Malformed input sets r->failed. */
extern bool pgraft_peer_membership_in_range(const PgraftPeerMessage *message);
extern void pgraft_put_peer_membership(ByteWriter *w, const PgraftPeerMessage *message);
extern void pgraft_get_peer_membership(ByteReader *r, PgraftPeerMessage *message);

#endif
