/*
 * role_settings.h
 *	  Guards the settings that only the role worker may change: the synchronous standbys and the upstream server.
 *
 * Check hooks reject every value but the one currently wanted.  So neither ALTER SYSTEM nor an edited file can release
 * waiting commits or point a standby at another server (safety.md R5, R11, R12).
 */
#ifndef PGRAFT_ROLE_SETTINGS_H
#define PGRAFT_ROLE_SETTINGS_H

#include "server/sync_setting.h"

/* From _PG_init.  FATAL if primary_conninfo is set at startup. */
extern void pgraft_role_settings_guard(void);

/* Call when shared memory is created.  Allows the startup values until the role worker changes them. */
extern void pgraft_want_present_settings(void);

/* Allows these values, and no others.  Call before writing them to the include file. */
extern void pgraft_want_settings(const PgraftRoleConf *conf);

/* Never returns 0, which means "unknown". */
extern uint64 pgraft_value_hash(const char *value);

#endif
