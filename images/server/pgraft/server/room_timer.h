/*
 * room_timer.h
 *	  Interrupts a process to look at the disks, and does so more often as one of them fills (safety.md R52).
 */
#ifndef PGRAFT_ROOM_TIMER_H
#define PGRAFT_ROOM_TIMER_H

/* Sets the timer, unless it is set.  A process always gives the same handler, which may call this function again. */
extern void pgraft_room_timer_set(void (*handler)(void));

#endif
