/*
 * log.h
 *	  The replicated log: proposes entries and applies committed ones to the state machine (core/state_machine.h).
 *
 * Owns: the replicated state, and the file `established`, which records that this server has seen a promotion.
 * Called by: any code in net/ that proposes an entry or reads the state.
 */
#ifndef PGRAFT_LOG_H
#define PGRAFT_LOG_H

#include "core/codec.h"
#include "core/state_machine.h"

struct raft_fsm;

/* Reports the result of a proposal. If `committed` is false, the entry may still be committed later. */
typedef void (*PgraftProposalDone)(uint64_t ticket, bool committed);

/*
 * Proposes an entry, as described at pgraft_consensus_propose(). `done` may be NULL. Otherwise it is called once with
 * the ticket, immediately if this server is not the leader.
 */
extern void pgraft_log_propose(PgraftEntry *entry, PgraftProposalDone done, uint64_t ticket);

extern const PgraftState *pgraft_log_state(void);

/*
 * Publishes the state if it has changed. This is not done per entry, because a restarted member replays its whole log,
 * and readers must not act on the intermediate states.
 */
extern void pgraft_log_publish(void);

/* Was a promotion ever committed?  From then on every voter may stand for election. */
extern bool pgraft_log_is_established(void);

/* ---- for raft/group.c ---- */

/* Resets the state and returns the state machine for libraft. */
extern struct raft_fsm *pgraft_log_init(void);

/* Call start() just before libraft starts, and forget_group() before joining another group. */
extern void pgraft_log_start(void);
extern void pgraft_log_forget_group(void);

#endif
