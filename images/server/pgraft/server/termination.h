/*
 * termination.h
 *	  Lets SIGTERM end a session that is blocked sending an error to its client (safety.md R9).
 */
#ifndef PGRAFT_TERMINATION_H
#define PGRAFT_TERMINATION_H

/* A session, at its login: wraps PostgreSQL's handler of SIGTERM. */
extern void pgraft_termination_install(void);

#endif
