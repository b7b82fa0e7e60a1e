/*
 * commit_signals.h
 *	  Defers cancels and terminations while a commit waits for a majority (safety.md R47).
 *
 * Either would end PostgreSQL's wait for the standbys, and other sessions would see a commit that a failover can undo.
 */
#ifndef PGRAFT_COMMIT_SIGNALS_H
#define PGRAFT_COMMIT_SIGNALS_H

/* Any process, before it writes a record that standbys must confirm.  An interrupt that is already pending is served. */
extern void pgraft_signals_defer(void);

/*
 * After the commit or its failure: delivers what was deferred.  A cancel is dropped unless the statement goes on, because
 * its error would tell the client that the transaction was rolled back.  No-op if nothing is deferred.
 */
extern void pgraft_signals_resume(bool statement_goes_on);

#endif
