/*
 * bridge.h
 *	  Connects the consensus worker to shared memory: publishes Raft's state, and passes requests on to Raft.
 */
#ifndef PGRAFT_BRIDGE_H
#define PGRAFT_BRIDGE_H

#include "net/consensus/consensus.h"

/* Fills in all hooks except fatal. */
extern void pgraft_bridge_hooks(PgraftConsensusHooks *hooks);

/* Called when the worker starts (before libraft), on every wake-up, and when it exits. */
extern void pgraft_bridge_begin(void);
extern void pgraft_bridge_serve(void);
extern void pgraft_bridge_end(void);

#endif
