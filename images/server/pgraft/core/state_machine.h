/*
 * state_machine.h
 *	  The replicated state, which every member derives deterministically from the committed log.
 *
 * Pure: no clock, no I/O, no allocation.  The struct is flat, so that it can be copied into shared memory as it is.
 */
#ifndef PGRAFT_STATE_MACHINE_H
#define PGRAFT_STATE_MACHINE_H

#include "core/codec.h"
#include "core/preference.h"
#include "core/types.h"

typedef struct PgraftState
{
	char cluster_name[PGRAFT_VALUE_SIZE];
	char group_id[PGRAFT_GROUP_SIZE]; /* "": not known yet; set once */
	bool failover_enabled;
	int32_t candidate; /* of the newest TRANSFER, until the next record; 0: none */
	PgraftPreference preference;
	int n_members;
	PgraftMember members[PGRAFT_MAX_NODES];
	int n_promotions;
	PgraftPromotion promotions[PGRAFT_MAX_PROMOTIONS]; /* by term, ascending */
	int n_history;
	PgraftPromotion history[PGRAFT_MAX_PROMOTIONS]; /* promotion history in the last record, oldest first */
	int n_events;
	PgraftEvent events[PGRAFT_MAX_EVENTS]; /* oldest first */
} PgraftState;

extern void pgraft_state_init(PgraftState *state);

/*
 * Applies one committed entry, and adds an event for it (types.h).  An invalid entry, such as a record without an
 * intent or a member beyond PGRAFT_MAX_NODES, is rejected identically on every server.  The result is then false, so
 * that the caller can log it.
 *
 * INTENT adds a promotion if its term is newer than every known one.
 * RECORD fills in the timeline, parent and fork of its intent, and of earlier intents in its history whose server
 * crashed before the record.  Its entries become the history.  It must be newer than the last record.
 * MEMBER adds or replaces a member by node_id.
 * CONFIG sets cluster_name (any text that fits), failover_enabled ("true" or "false"), preferred_primary (preference.h)
 * or group_id (32 hex digits, only once, and without an event).  Other keys are rejected.
 * LEADER and EVENT only add the event.
 * REMOVED forgets a member, which must be known.
 * TRANSFER sets the candidate until the next RECORD.
 * RECOVERED sets the promotions and the history, which must both be empty.
 */
extern bool pgraft_state_apply(PgraftState *state, const PgraftEntry *entry);

/* The promotion with the newest term that has a record; NULL before the first. */
extern const PgraftPromotion *pgraft_state_last_record(const PgraftState *state);

/* The intent newer than every record, NULL if there is none. */
extern const PgraftPromotion *pgraft_state_pending_intent(const PgraftState *state);

extern const PgraftPromotion *pgraft_state_promotion(const PgraftState *state, uint64_t term);
extern const PgraftMember *pgraft_state_member(const PgraftState *state, int32_t node_id);

#endif
