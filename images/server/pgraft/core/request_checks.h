/*
 * request_checks.h
 *	  Validates requests before anything changes, and words the refusals.
 */
#ifndef PGRAFT_REQUEST_CHECKS_H
#define PGRAFT_REQUEST_CHECKS_H

#include "core/membership.h"

/* The maximum lag of a switchover candidate, in bytes.  Commits are blocked while it catches up. */
#define PGRAFT_MAX_TRANSFER_LAG (16 * 1024 * 1024)

/* Checks the kind, keys, values, ids and addresses, which any server can do.  On failure fills in outcome. */
extern bool pgraft_request_valid(const PgraftRequest *request, PgraftOutcome *outcome);

/* Checks the request against the leader's view, but not against concurrent changes.  On failure fills in outcome. */
extern bool pgraft_request_possible(const PgraftMembershipView *view, const PgraftRequest *request,
									PgraftOutcome *outcome);

/* Returns the best voter to take over, or 0 if none can. */
extern int32_t pgraft_best_candidate(const PgraftMembershipView *view);

/* Builds an outcome without an index.  Long texts are truncated. */
extern PgraftOutcome pgraft_outcome(PgraftOutcomeCode code, const char *hint, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

#endif
