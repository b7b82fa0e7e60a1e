/*
 * room_setting.h
 *	  The read-only setting pgraft.room_left, by which the entry point decides when to drop the WAL queue (decision 0028),
 *	  and pgraft.below_floor, from which the status learns that writes fail (safety.md R52).
 */
#ifndef PGRAFT_ROOM_SETTING_H
#define PGRAFT_ROOM_SETTING_H

extern void pgraft_define_room_setting(void);

#endif
