/*
 * last_watch.h
 *	  Stops a promoted server whose workers can no longer do that themselves (safety.md R17).
 *
 * Both workers take the extension's lock all the time.  A process that hangs with that lock therefore blocks the role
 * worker, which would stop a deposed primary, and the consensus worker, which would notice that the role worker hangs.
 * The watch is a thread that takes no lock.  Each worker has one, because the process that hangs may be a worker.
 */
#ifndef PGRAFT_LAST_WATCH_H
#define PGRAFT_LAST_WATCH_H

/* Call once in a worker, before it unblocks its signals, so that the thread keeps them blocked. */
extern void pgraft_last_watch_begin(void);

#endif
