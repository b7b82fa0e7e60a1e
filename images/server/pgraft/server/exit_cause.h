/*
 * exit_cause.h
 *	  Tells the entry point why PostgreSQL ends, in a file whose form no setting changes (safety.md R30).
 */
#ifndef PGRAFT_EXIT_CAUSE_H
#define PGRAFT_EXIT_CAUSE_H

/* Call in the postmaster.  Does nothing unless the variable PGRAFT_EXIT_CAUSE_FILE names the file. */
extern void pgraft_exit_cause_install(void);

#endif
