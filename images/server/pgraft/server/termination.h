/*
 * termination.h
 *	  Lets SIGTERM end a session that is blocked sending an error to its client (safety.md R9).
 */
#ifndef PGRAFT_TERMINATION_H
#define PGRAFT_TERMINATION_H

/* A session, at its login: wraps PostgreSQL's handler of SIGTERM. */
extern void pgraft_termination_install(void);

/* Like pg_terminate_backend(): takes effect at the next check for interrupts. */
extern void pgraft_terminate_self(void);

#endif
