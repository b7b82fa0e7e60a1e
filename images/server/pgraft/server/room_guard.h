/*
 * room_guard.h
 *	  Ends a statement that does not fit on a disk that the cluster needs, before that disk is full, and refuses
 *	  writes below the floor (safety.md R52).
 */
#ifndef PGRAFT_ROOM_GUARD_H
#define PGRAFT_ROOM_GUARD_H

/* From _PG_init, after pgraft_gate_install(), so that a commit is spared before the gate defers its signals. */
extern void pgraft_room_guard_install(void);

#endif
