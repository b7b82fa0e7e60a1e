/*
 * state_parts.h
 *	  Internals of the state machine.  Other code calls pgraft_state_apply().
 */
#ifndef PGRAFT_STATE_PARTS_H
#define PGRAFT_STATE_PARTS_H

#include "core/state_machine.h"

/* promotions.c */
extern bool pgraft_apply_intent(PgraftState *state, const PgraftEntry *entry);
extern bool pgraft_apply_record(PgraftState *state, const PgraftEntry *entry);
extern bool pgraft_apply_recovered(PgraftState *state, const PgraftEntry *entry);

/* events.c */
extern void pgraft_add_event(PgraftState *state, const PgraftEntry *entry, PgraftEventType type, const char *detail);

/* Copies text and zeroes the rest.  Truncates at a character boundary, because SQL accepts only valid UTF-8. */
extern void pgraft_copy_text(char *field, size_t size, const char *text);

#endif
