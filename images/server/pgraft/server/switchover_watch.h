/*
 * switchover_watch.h
 *	  Stops a primary whose role worker hangs in a switchover (safety.md R28).
 */
#ifndef PGRAFT_SWITCHOVER_WATCH_H
#define PGRAFT_SWITCHOVER_WATCH_H

/* Call often, from the consensus worker.  Takes no lock. */
extern void pgraft_watch_switchover(void);

#endif
