/*
 * rewind_checks.h
 *	  What pg_rewind takes for granted, and does not check (safety.md R1, R19), and whether a copy needs no rewind (R31).
 */
#ifndef PGRAFT_REWIND_CHECKS_H
#define PGRAFT_REWIND_CHECKS_H

#include "tools/data_directory.h"

/*
 * Before a rewind: fails unless the primary has gone through every promotion of this data.  primary_file has the
 * primary's promotion history.
 */
extern void pgraft_expect_ancestor(const PgraftData *data, const char *primary_file);

/*
 * For a base backup that was never started: returns the end of its WAL, and fails unless the primary's history has all of
 * it.
 */
extern uint64_t pgraft_expect_prefix(const PgraftData *copy, const char *primary_file);

/* After a rewind: fails unless pg_wal has every segment from start to fork, each under the timeline that ends it. */
extern void pgraft_expect_wal(const PgraftData *data, uint64_t start, uint64_t fork);

#endif
