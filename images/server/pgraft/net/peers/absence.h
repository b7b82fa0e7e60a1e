/*
 * absence.h
 *	  A leader keeps its term while a vote moves between the consensus worker and pgraft-voter (safety.md R41).
 *
 * Owns: on the leader, the voters that have announced an absence and are not back yet.
 * Called by: consensus/, on messages and in each loop iteration. detection.c only reads.
 *
 * An absent voter counts only toward the leader's decision to stay. It gives no lease and commits no entry.
 */
#ifndef PGRAFT_ABSENCE_H
#define PGRAFT_ABSENCE_H

#include <stdbool.h>
#include <stdint.h>

/* Tells the leader that another process will take this member's place. Nothing may be sent afterwards. */
extern void pgraft_absence_announce(void);

extern void pgraft_absence_receive(int32_t from, uint64_t term);
extern void pgraft_absence_tick(void);

/* Is a voter absent, and will this leader have a majority once all absent voters are back? */
extern bool pgraft_absence_is_awaited(void);

/* One election timeout after that was last true; 0: it never was. */
extern int64_t pgraft_absence_awaited_until(void);

#endif
