/*
 * removal.h
 *	  Keeps applications away from a server that is no longer a member.  It streams no WAL, so its data only gets older.
 *
 * A server that was removed while it was down or cut off does not know that, and a firewall may keep it from ever
 * learning it.  With pgraft.confirm_membership it therefore serves applications only if it has lately heard from a
 * leader, which sends only to members, or led a majority itself.
 *
 * Administrators keep their access: any role over the local socket, and superusers in database postgres, which is how
 * the commands log in.  The other members' logins are accepted too.
 */
#ifndef PGRAFT_REMOVAL_H
#define PGRAFT_REMOVAL_H

#include "libpq/libpq-be.h"

#define PGRAFT_REMOVED_MESSAGE	   "this server is no longer a member of its cluster"
#define PGRAFT_UNCONFIRMED_MESSAGE "no leader has confirmed lately that this server is still a member"

/* Was this server removed, or has it lost its Raft state, and not been added again?  Any process; takes the lock. */
extern bool pgraft_is_removed(void);

/* Is that confirmation missing, or too old?  Any process; takes the lock. */
extern bool pgraft_is_unconfirmed(void);

/* Is this authenticated, remote session an application's, and not that of a member or a command? */
extern bool pgraft_is_application(const Port *port);

/* Call after the authentication of an application.  FATAL if this server is removed or unconfirmed, and for R48. */
extern void pgraft_removal_admit(void);

/* Role worker, on each tick.  Ends the applications' sessions if this server is removed or unconfirmed. */
extern void pgraft_removal_tick(void);

#endif
