/*
 * confirm.h
 *	  Is a commit on a majority?
 */
#ifndef PGRAFT_CONFIRM_H
#define PGRAFT_CONFIRM_H

#include <stdbool.h>

#include "access/xlogdefs.h"

/*
 * Has a majority flushed the WAL up to end?  True if the walsenders say so under their current setting, or if the empty
 * setting of a single-server cluster is both wanted and in force.  That PostgreSQL released a waiting commit proves
 * nothing (safety.md R11, R16).  Call once per reply: the empty setting may be replaced a moment later.
 */
extern bool pgraft_is_confirmed(XLogRecPtr end);

/* Taken before a commit waits, to find out afterwards whether PostgreSQL released it unconfirmed. */
typedef struct PgraftSyncSnapshot
{
	bool empty; /* synchronous_standby_names was empty */
	uint32 releases;
} PgraftSyncSnapshot;

extern void pgraft_take_sync_snapshot(PgraftSyncSnapshot *snapshot);

/*
 * Was synchronous_standby_names empty at the snapshot or at any time since, as in a single-server cluster?  If not, an
 * unconfirmed commit that stopped waiting was cancelled.
 */
extern bool pgraft_may_be_released(const PgraftSyncSnapshot *snapshot);

/* Makes a released commit wait again, under the current setting.  Returns whether it was confirmed. */
extern bool pgraft_await_new_setting(XLogRecPtr end);

/* End of the PREPARE record that this process just wrote; 0 if its last record is of another kind. */
extern XLogRecPtr pgraft_prepare_end(void);

#endif
