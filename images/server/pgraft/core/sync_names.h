/*
 * sync_names.h
 *	  Derives synchronous_standby_names from the membership (safety.md R10, R11).
 */
#ifndef PGRAFT_SYNC_NAMES_H
#define PGRAFT_SYNC_NAMES_H

#include "core/state_machine.h"
#include "core/types.h"

/* floor(n/2) for n voters: how many standbys must confirm a commit. */
extern int pgraft_sync_count(int n_voters);

/*
 * Formats 'ANY k ("name_incarnation", ...)' over all voters except self.  The value is empty only if self is the sole
 * voter.  A voter without a member entry or incarnation is listed as "<id>_unknown", which no connection matches.
 * Returns the length, or -1 if the value does not fit.
 */
extern int pgraft_format_sync_names(const PgraftState *state, int32_t self, const int32_t *voters, int n_voters,
									char *buf, size_t size);

/*
 * Formats the application_name of a member's WAL receiver: the first 54 characters of its name, '_', and the first 8
 * digits of its incarnation.
 */
extern void pgraft_application_name(const PgraftMember *member, char *buf, size_t size);

#endif
