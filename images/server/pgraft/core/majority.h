/*
 * majority.h
 *	  How far a majority of the voters has got.
 */
#ifndef PGRAFT_MAJORITY_H
#define PGRAFT_MAJORITY_H

#include <stdint.h>

/* Returns the greatest position that more than half of the n positions reach, or 0 if there are none. */
extern uint64_t pgraft_reached_by_majority(const uint64_t *positions, int n);

#endif
