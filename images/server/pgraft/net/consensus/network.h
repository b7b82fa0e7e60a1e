/*
 * network.h
 *	  Decides which servers to connect to, and routes their messages to the modules.
 *
 * Owns: the transport, and the current cluster keys and links.
 * Called by: consensus.c.
 */
#ifndef PGRAFT_NETWORK_H
#define PGRAFT_NETWORK_H

#include "net/status.h"
#include "net/transport/transport.h"

/* Sets the initial keys. pgraft_consensus_use_keys() changes them later. */
extern void pgraft_network_set_keys(const PgraftKeys *keys);

/* Reads the initial links. pgraft_consensus_reload_links() changes them later. */
extern void pgraft_network_read_links(void);

/* Starts listening, and initializes net/peers. */
extern PgraftTransport *pgraft_network_begin(uv_loop_t *loop);

/* Call in each loop iteration. */
extern void pgraft_network_tick(void);

/* Adds the fingerprints of the keys, and the links, to the status. */
extern void pgraft_network_describe(PgraftRaftStatus *status);

#endif
