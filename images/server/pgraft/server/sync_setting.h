/*
 * sync_setting.h
 *	  Writes the role worker's include file, and determines when its settings are in force.
 *
 * A setting is in force once the processes that act on it have applied it.  For synchronous_standby_names these are the
 * streaming walsenders and, where it matters, the checkpointer, but not the backends (safety.md R12).  For
 * primary_conninfo it is the startup process (R5).  Each publishes the hash of the value it has applied, never of one
 * it rejected.  Each version of the file is numbered by pgraft.sync_generation.
 */
#ifndef PGRAFT_SYNC_SETTING_H
#define PGRAFT_SYNC_SETTING_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/proc.h"

/* An unsatisfiable setting, used whenever it is unknown which standbys must confirm (R11). */
#define PGRAFT_NOBODY "ANY 1 (\"pgraft_nobody\")"

/* Contents of the include file. */
typedef struct PgraftRoleConf
{
	char primary_conninfo[1024]; /* MAXCONNINFO: the WAL receiver takes no more */
	char primary_slot_name[64];
	char synchronous_standby_names[1024];
	bool slow_retry; /* pause before restarting a stream that ended */
	bool sync_slots; /* sync_replication_slots; only with pgraft.logical_replication */
} PgraftRoleConf;

/*
 * Role worker: unless conf is unchanged, writes the file with a new generation and requests a reload.  Returns the
 * generation.  ERROR if the file cannot be written.
 */
extern int pgraft_role_conf_apply(const PgraftRoleConf *conf);

/* Have all relevant processes applied the wanted synchronous_standby_names? */
extern bool pgraft_sync_in_force(int generation);

/* A walsender that has not applied it yet; NULL if there is none. */
extern const PGPROC *pgraft_sync_straggler(void);

/* Is an empty synchronous_standby_names both wanted and in force? */
extern bool pgraft_sync_is_empty(void);

/*
 * With an empty setting the checkpointer releases all waiting commits.  These return how often it has done so, and
 * whether a commit could be released, or skip the wait, right now.
 */
extern uint32 pgraft_sync_releases(void);
extern bool pgraft_sync_releases_now(void);

/* Has the startup process read the file of this generation, and does it apply its primary_conninfo? */
extern bool pgraft_startup_has(int generation);

/* Has it read that file but kept another primary_conninfo, because postgresql.auto.conf overrides it? */
extern bool pgraft_conninfo_is_overridden(int generation);

/* From the assign hooks. */
extern void pgraft_sync_generation_assign(int newval, void *extra);
extern void pgraft_sync_applied(const char *value);
extern void pgraft_conninfo_applied(const char *value);

/* Makes this walsender confirm nothing, whatever its name, because it serves no member (R10). */
extern void pgraft_sync_confirm_nothing(void);

/* Publishes the value that a new walsender inherited from the postmaster. */
extern void pgraft_publish_inherited_sync(void);

#endif
