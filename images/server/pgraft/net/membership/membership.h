/*
 * membership.h
 *	  Executes membership changes on the leader, one at a time. core/membership.h decides each step.
 *
 * Owns: the change in progress, and the state needed for automatic repairs.
 * Called by: leader_requests.c, to begin changes; consensus/, for WAL barriers and in each loop iteration.
 */
#ifndef PGRAFT_NET_MEMBERSHIP_H
#define PGRAFT_NET_MEMBERSHIP_H

#include "core/membership.h"
#include "net/status.h"

/* `ended` is called when a requested change has ended. */
extern void pgraft_membership_init(void (*ended)(const PgraftChange *change, const PgraftOutcome *outcome));

/* Tracks what a leader needs for repairs. Call in each loop iteration, on every member. */
extern void pgraft_membership_watch(void);

/* Takes the next step of the current change or repair. Call in each loop iteration, on the leader. */
extern void pgraft_membership_tick(void);

/* Begins a change that the caller has validated. It replaces any other. */
extern void pgraft_membership_begin(const PgraftChange *change);

/* The unfinished change requested in this term, or NULL. */
extern const PgraftChange *pgraft_membership_change(void);

/* Is a change of the configuration not committed yet? */
extern bool pgraft_membership_is_changing(void);

/* The primary has reached the WAL barrier of this ticket (hooks.want_barrier). */
extern void pgraft_membership_barrier_reached(uint64_t ticket);

/* Is this server an up-to-date leader and the primary, with no change or transfer in flight? (R14) */
extern bool pgraft_membership_settled(void);

/* Collects the input for core/membership.h. Leader only. */
extern void pgraft_membership_view(PgraftMembershipView *view);

#endif
