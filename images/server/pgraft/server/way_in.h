/*
 * way_in.h
 *	  Repairs the replication role on the primary, so that standbys can always log in again.
 */
#ifndef PGRAFT_WAY_IN_H
#define PGRAFT_WAY_IN_H

/* From _PG_init.  Registers the worker that checks and repairs it every few seconds. */
extern void pgraft_way_in_install(void);

#endif
