/*
 * transitions.h
 *	  Checks state transitions against a table.
 *
 * A transition missing from the table is a bug. The member then exits and restarts, which clients survive, instead of
 * running in an unforeseen state.
 */
#ifndef PGRAFT_TRANSITIONS_H
#define PGRAFT_TRANSITIONS_H

#include <stdio.h>

#include "net/config.h"

/* The table maps each state to a bit set of its next states. */
#define PGRAFT_TO(state) (1u << (state))

/* Exits unless the table allows the transition. */
static inline void
pgraft_check_transition(const unsigned *allowed, unsigned from, unsigned to, const char *what)
{
	char why[64];

	if ((allowed[from] & PGRAFT_TO(to)) != 0)
		return;
	snprintf(why, sizeof why, "invalid transition from state %u to state %u", from, to);
	pgraft_fatal(what, why);
}

#endif
