/*
 * way_in.h
 *	  Repairs the replication role on the primary, so that standbys can always log in again.
 */
#ifndef PGRAFT_WAY_IN_H
#define PGRAFT_WAY_IN_H

/* Role worker, on each tick while commits are accepted.  Starts the repair worker every few seconds. */
extern void pgraft_keep_way_in(void);

#endif
