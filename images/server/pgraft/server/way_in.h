/*
 * way_in.h
 *	  Repairs the replication role on the primary, so that standbys can always log in again.
 */
#ifndef PGRAFT_WAY_IN_H
#define PGRAFT_WAY_IN_H

/* From _PG_init.  Registers the worker that checks and repairs it every few seconds. */
extern void pgraft_way_in_install(void);

/* Connects a background worker to database postgres, independent of its defaults.  Commits wait for no standby. */
extern void pgraft_worker_connect(void);

#endif
