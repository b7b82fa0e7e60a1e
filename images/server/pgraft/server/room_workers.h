/*
 * room_workers.h
 *	  Stops autovacuum and the workers of subscriptions when a disk is nearly full, without an error (safety.md R52).
 */
#ifndef PGRAFT_ROOM_WORKERS_H
#define PGRAFT_ROOM_WORKERS_H

/* From _PG_init, after pgraft_wal_receiver_preload(). */
extern void pgraft_room_workers_install(void);

/* Is this process such a worker?  None of its statements may be refused or cancelled. */
extern bool pgraft_is_stoppable_worker(void);

/* Makes this worker exit if it has to.  It calls pgraft_use_overdraws(), and a signal handler may call it likewise. */
extern void pgraft_worker_check_room(void);

#endif
