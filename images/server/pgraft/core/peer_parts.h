/*
 * peer_parts.h
 *	  The interface between peer_message.c and the files with the bodies of its messages.
 */
#ifndef PGRAFT_PEER_PARTS_H
#define PGRAFT_PEER_PARTS_H

#include "core/bytes.h"
#include "core/peer_message.h"

/* peer_membership.c.  Malformed input sets r->failed. */
extern bool pgraft_peer_membership_in_range(const PgraftPeerMessage *message);
extern void pgraft_put_peer_membership(ByteWriter *w, const PgraftPeerMessage *message);
extern void pgraft_get_peer_membership(ByteReader *r, PgraftPeerMessage *message);

/* peer_rows.c */
extern bool pgraft_peer_rows_in_range(const PgraftRelayedRows *rows);
extern void pgraft_put_peer_rows(ByteWriter *w, const PgraftRelayedRows *rows);
extern void pgraft_get_peer_rows(ByteReader *r, PgraftRelayedRows *rows);

/* peer_past.c */
extern bool pgraft_peer_past_in_range(const PgraftPeerMessage *message);
extern void pgraft_put_peer_past(ByteWriter *w, const PgraftPeerMessage *message);
extern void pgraft_get_peer_past(ByteReader *r, PgraftPeerMessage *message);

#endif
