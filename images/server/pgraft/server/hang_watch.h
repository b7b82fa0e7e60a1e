/*
 * hang_watch.h
 *	  The consensus worker's watch over the rest of its server: does what core/hang.c decides (safety.md R36).
 *
 * Nothing watches the consensus worker here.  If it hangs, its heartbeats end, and the others elect a leader.
 */
#ifndef PGRAFT_HANG_WATCH_H
#define PGRAFT_HANG_WATCH_H

#include <uv.h>

/* Call once, after pgraft_consensus_start(). */
extern void pgraft_hang_watch_begin(uv_loop_t *loop);

#endif
