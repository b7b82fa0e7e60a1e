/*
 * reply_hold.c
 *	  See reply_hold.h.
 *
 * Changing whereToSendOutput is not enough.  An error before the commit record must reach the client, and with the
 * extended protocol CommandComplete is already in libpq's buffer, where the next flush would send it.  So we replace
 * libpq's output methods with ones that neither append to the buffer nor flush it.  All client output goes through
 * them, including the notice of an immediate shutdown.  That is sent from a signal handler, so nothing here allocates.
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "libpq/libpq.h"
#include "libpq/protocol.h"
#include "miscadmin.h"
#include "tcop/tcopprot.h"

#include "server/confirm.h"
#include "server/reply_hold.h"
#include "server/termination.h"

typedef enum ReplyState
{
	REPLY_FREE,		/* normal output */
	REPLY_HELD,		/* the outcome is not known yet */
	REPLY_DISCARDED /* it is not confirmed: the session ends */
} ReplyState;

static ReplyState state = REPLY_FREE;
static PgraftRecordKind held_kind;
static XLogRecPtr wal_before;		/* end of this transaction's WAL at the start of the hold */
static PgraftSyncSnapshot snapshot; /* taken at the start of the hold */
static bool record_written;
static const PQcommMethods *original_methods;

static void
release_output(void)
{
	PqCommMethods = original_methods;
	state = REPLY_FREE;
}

static void
end_session(void)
{
	state = REPLY_DISCARDED;
	pgraft_terminate_self();
}

/*
 * Could the record be in the WAL?  A transaction leaves TRANS_INPROGRESS just before it writes its commit or prepare
 * record; WAL written earlier is for its temporary tables.  PREPARE can still fail after that point, and finishing a
 * prepared transaction can fail at any time.  For those, any WAL written since the hold began counts as the record.
 */
static bool
may_be_written(void)
{
	bool wrote = XactLastRecEnd != wal_before;

	if (record_written || CritSectionCount > 0)
		return true;
	switch (held_kind)
	{
		case PGRAFT_RECORD_COMMIT:
			return !IsTransactionState();
		case PGRAFT_RECORD_PREPARE:
			return !IsTransactionState() && wrote;
		case PGRAFT_RECORD_FINISH_PREPARED:
			return wrote;
	}
	return true;
}

/* An ERROR or FATAL that comes before the record rolls the transaction back, so the client may know. */
static bool
lets_through(char type)
{
	if (state != REPLY_HELD || type != PqMsg_ErrorResponse)
		return false;
	if (may_be_written())
	{
		end_session();
		return false;
	}
	release_output();
	return true;
}

static void
reset(void)
{
	original_methods->comm_reset();
}

static int
flush(void)
{
	return 0;
}

static bool
is_send_pending(void)
{
	return false;
}

static int
put(char type, const char *bytes, size_t length)
{
	return lets_through(type) ? original_methods->putmessage(type, bytes, length) : 0;
}

static void
put_without_blocking(char type, const char *bytes, size_t length)
{
	if (lets_through(type))
		original_methods->putmessage_noblock(type, bytes, length);
}

static const PQcommMethods holding = {
	.comm_reset = reset,
	.flush = flush,
	.flush_if_writable = flush,
	.is_send_pending = is_send_pending,
	.putmessage = put,
	.putmessage_noblock = put_without_blocking,
};

void
pgraft_reply_hold(PgraftRecordKind kind)
{
	if (state != REPLY_FREE || whereToSendOutput != DestRemote || MyProcPort == NULL)
		return;
	held_kind = kind;
	wal_before = XactLastRecEnd;
	pgraft_take_sync_snapshot(&snapshot);
	record_written = false;
	original_methods = PqCommMethods;
	PqCommMethods = &holding;
	state = REPLY_HELD;
}

bool
pgraft_reply_is_held(void)
{
	return state == REPLY_HELD;
}

void
pgraft_reply_settle(XLogRecPtr end)
{
	bool confirmed;

	if (state != REPLY_HELD)
		return;
	record_written = true;
	confirmed = pgraft_is_confirmed(end);
	if (!confirmed && pgraft_may_be_released(&snapshot))
		confirmed = pgraft_await_new_setting(end);
	if (confirmed)
	{
		release_output();
		return;
	}
	end_session();
	ereport(LOG_SERVER_ONLY,
			errmsg("pgraft: a session ends without an answer: no majority has confirmed its commit at %X/%X",
				   LSN_FORMAT_ARGS(end)),
			errdetail("The client has to find out by itself whether its transaction is there."));
}

void
pgraft_reply_rolled_back(void)
{
	if (state != REPLY_HELD)
		return;
	/* A prepared transaction can survive this abort, so its outcome is unknown. */
	if (held_kind == PGRAFT_RECORD_COMMIT)
		release_output();
	else
		end_session();
}
