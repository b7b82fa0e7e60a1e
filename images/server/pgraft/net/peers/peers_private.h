/*
 * peers_private.h
 *	  Shared between peers.c, incoming.c and replies.c.
 */
#ifndef PGRAFT_PEERS_PRIVATE_H
#define PGRAFT_PEERS_PRIVATE_H

#include "net/peers/peers.h"

extern void pgraft_peers_close_incoming(PgraftIncoming *conn);

/* Delivers the complete replies that were received. Returns false at anything that is no reply. */
extern bool pgraft_peers_take_replies(PgraftOutgoing *conn);

#endif
