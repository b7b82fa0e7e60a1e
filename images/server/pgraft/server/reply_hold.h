/*
 * reply_hold.h
 *	  Holds back the reply to a commit until a majority has confirmed it (safety.md R16).
 *
 * The hold starts before the commit record is written and lasts until the outcome is known.  Then the session either
 * continues, or ends without sending another byte.
 */
#ifndef PGRAFT_REPLY_HOLD_H
#define PGRAFT_REPLY_HOLD_H

#include <stdbool.h>

#include "access/xlogdefs.h"

typedef enum PgraftRecordKind
{
	PGRAFT_RECORD_COMMIT,
	PGRAFT_RECORD_PREPARE,
	PGRAFT_RECORD_FINISH_PREPARED /* COMMIT PREPARED, ROLLBACK PREPARED */
} PgraftRecordKind;

/*
 * Stops all output to the client, except for an error raised before the record is written.  Call it only for a record
 * that standbys will confirm.  No-op in a process without a client.
 */
extern void pgraft_reply_hold(PgraftRecordKind kind);

extern bool pgraft_reply_is_held(void);

/* Releases the reply if WAL up to end is confirmed, otherwise ends the session silently.  No-op without a hold. */
extern void pgraft_reply_settle(XLogRecPtr end);

/* The transaction was rolled back. */
extern void pgraft_reply_rolled_back(void);

#endif
