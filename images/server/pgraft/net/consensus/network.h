/*
 * network.h
 *	  Decides which servers to connect to, and routes their messages to the modules.
 *
 * Owns: the transport and the current cluster keys.
 * Called by: consensus.c.
 */
#ifndef PGRAFT_NETWORK_H
#define PGRAFT_NETWORK_H

#include "net/status.h"
#include "net/transport/transport.h"

/* Sets the initial keys. pgraft_consensus_use_keys() changes them later. */
extern void pgraft_network_set_keys(const PgraftKeys *keys);

/* Starts listening, and initializes net/peers. */
extern PgraftTransport *pgraft_network_begin(uv_loop_t *loop);

/* Call in each loop iteration. */
extern void pgraft_network_tick(void);

/* Adds the fingerprints of the keys to the status. */
extern void pgraft_network_describe(PgraftRaftStatus *status);

#endif
