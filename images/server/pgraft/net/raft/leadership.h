/*
 * leadership.h
 *	  A new leader's first steps: commit an entry of its own term and, after a recovery, the promotion history.
 *
 * Owns: the term in which this server, as the leader, knows what is committed.
 * Called by: consensus/ in each loop iteration, and by code that needs an up-to-date leader.
 */
#ifndef PGRAFT_LEADERSHIP_H
#define PGRAFT_LEADERSHIP_H

#include <stdbool.h>
#include <stdint.h>

/* Call in each loop iteration. */
extern void pgraft_leadership_tick(void);

/* The last term in which this server led and applied an entry of that term; 0: none. */
extern uint64_t pgraft_leadership_term(void);

/* Does this server lead now, and know what is committed? */
extern bool pgraft_leadership_is_certain(void);

#endif
