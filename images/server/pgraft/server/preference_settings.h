/*
 * preference_settings.h
 *	  The settings by which sessions take part in the return to a preferred primary (safety.md R43).
 *
 * They are settings because SQL functions would be missing in clusters that created the extension earlier.
 */
#ifndef PGRAFT_PREFERENCE_SETTINGS_H
#define PGRAFT_PREFERENCE_SETTINGS_H

#include "core/types.h"

extern void pgraft_define_preference_settings(void);

/* The cause of a transfer that this session asks for. */
extern PgraftTransferCause pgraft_session_transfer_cause(void);

#endif
