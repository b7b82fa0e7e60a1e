/*
 * consumer_gate.h
 *	  With pgraft.logical_replication, admits logical decoding only on a primary that has recorded its slots.
 *
 * In recovery PostgreSQL decodes without waiting for anybody, also WAL that a failover has abandoned (safety.md R34).
 * And a slot that is created before the record is updated could pass for a lost one of the same name (R35).
 * The creation of a slot is answered only when a majority has its row, so that no failover loses it unnoticed.
 */
#ifndef PGRAFT_CONSUMER_GATE_H
#define PGRAFT_CONSUMER_GATE_H

/* The only entry of synchronized_standby_slots (slots_worker.c). */
#define PGRAFT_MAJORITY_SLOT "pgraft_majority"

/* From _PG_init, with pgraft.logical_replication: installs the hooks and the worker, and forces two settings. */
extern void pgraft_consumer_gate_install(void);

/* Worker "pgraft slots": opens the gate for the rest of this run of the server, which has one promotion (R22). */
extern void pgraft_consumers_admit(void);
extern bool pgraft_consumers_admitted(void);

/* Whether this SQL function does. */
extern bool pgraft_creates_logical_slot(Oid function);

#endif
