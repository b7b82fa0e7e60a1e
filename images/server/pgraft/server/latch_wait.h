/*
 * latch_wait.h
 *	  One step of a polling loop.
 */
#ifndef PGRAFT_LATCH_WAIT_H
#define PGRAFT_LATCH_WAIT_H

/* Waits for this process's latch or the timeout, and handles interrupts.  event is shown in pg_stat_activity. */
extern void pgraft_latch_wait(const char *event, long milliseconds);

#endif
