/*
 * consumer_limit.h
 *	  Holds consumers to pgraft.max_consumers slots and replication connections, so that members and clones get theirs.
 *
 * This is safety.md R40.  PostgreSQL reserves neither, and has no hook before it creates a slot.  So a query that would
 * create one is refused when all are in use, and a replication command drops its own again before it answers.  The entry
 * point adds the cluster's share to max_replication_slots.
 *
 * It adds that share to max_wal_senders only if the limit is declared, because the standbys of a released version cannot
 * follow a primary with more senders.  Otherwise consumers yield the last sender: see admit_consumer().
 */
#ifndef PGRAFT_CONSUMER_LIMIT_H
#define PGRAFT_CONSUMER_LIMIT_H

/* From _PG_init. */
extern void pgraft_consumer_limit_install(void);

#endif
