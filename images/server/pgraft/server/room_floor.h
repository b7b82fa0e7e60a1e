/*
 * room_floor.h
 *	  Refuses a statement before it writes, if a disk that the majority needs is nearly full (safety.md R52).
 */
#ifndef PGRAFT_ROOM_FLOOR_H
#define PGRAFT_ROOM_FLOOR_H

#include "core/room.h"

/* Is this a session or a worker of the cluster itself?  It is never refused here.  Not safe in a signal handler. */
extern bool pgraft_is_own_work(void);

/* Is a needed disk below the floor or inside the last room?  With plenty of room, it is one read from memory. */
extern bool pgraft_is_below(PgraftRoomLine line, PgraftRoomCount *disk);

/* Have statements written so much into the last room that reads have to stop too?  It is as cheap. */
extern bool pgraft_reads_must_stop(PgraftRoomCount *disk);

/* Throws the error 53100. */
extern _Noreturn void pgraft_refuse_for(const PgraftRoomCount *disk);

/* Gives the code and the texts of that error to the error that is being reported. */
extern int pgraft_errroom(const PgraftRoomCount *disk);

#endif
