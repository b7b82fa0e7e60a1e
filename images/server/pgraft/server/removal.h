/*
 * removal.h
 *	  Keeps applications away from a server that is no longer a member.  It streams no WAL, so its data only gets older.
 *
 * Administrators keep their access: any role over the local socket, and superusers in database postgres, which is how
 * the commands log in.  The other members' logins are accepted too.
 */
#ifndef PGRAFT_REMOVAL_H
#define PGRAFT_REMOVAL_H

#include "libpq/libpq-be.h"

#define PGRAFT_REMOVED_MESSAGE "this server is no longer a member of its cluster"

/* Was this server removed, or has it lost its Raft state, and not been added again?  Any process; takes the lock. */
extern bool pgraft_is_removed(void);

/* Call after the authentication of a remote session.  FATAL for an application if this server is removed. */
extern void pgraft_removal_admit(const Port *port);

/* Role worker, on each tick.  Ends the applications' sessions if this server is removed. */
extern void pgraft_removal_tick(void);

#endif
