/*
 * room_watch.h
 *	  Measures this server's disk, and shares the room of all voters with the sessions (safety.md R52).
 */
#ifndef PGRAFT_ROOM_WATCH_H
#define PGRAFT_ROOM_WATCH_H

#include "net/status.h"

/* Measures the data's disk, as a server without a backlog.  False if that fails.  Safe in a signal handler. */
extern bool pgraft_measure_disk(PgraftRoom *room);

/* The hook measure_room of the consensus worker. */
extern bool pgraft_measure_room(PgraftRoom *room);

/* The consensus worker calls it with each new status, without holding the shared lock. */
extern void pgraft_publish_rooms(const PgraftRaftStatus *status);

/* Copies what was published last.  False if that was replaced again and again.  Safe in a signal handler. */
extern bool pgraft_copy_rooms(PgraftRooms *rooms);

/* The bytes above the floor, as last published.  It is one read from memory, so every statement may ask. */
extern int64 pgraft_published_room(void);

/*
 * Compares the fullest disk that the majority needs with the floor or the last room, and measures this server's disk
 * anew for that.  wal_end is as much of the WAL as the caller knows.  Safe in a signal handler.
 */
extern PgraftRoomCount pgraft_count_room(PgraftRoomLine line, uint64 wal_end);

#endif
