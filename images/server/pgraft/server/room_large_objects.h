/*
 * room_large_objects.h
 *	  Lets a cancel interrupt a single write to a large object, which can have a gigabyte (safety.md R52).
 */
#ifndef PGRAFT_ROOM_LARGE_OBJECTS_H
#define PGRAFT_ROOM_LARGE_OBJECTS_H

/* Call before a function that may write to a large object.  It does nothing for other functions. */
extern void pgraft_make_interruptible(Oid function);

#endif
