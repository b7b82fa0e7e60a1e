/*
 * wal_receiver.c
 *	  See wal_receiver.h.
 */
#include "postgres.h"

#include <signal.h>

#include "access/xlog_internal.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "replication/walreceiver.h"
#include "storage/proc.h"
#include "storage/spin.h"
#include "utils/wait_event.h"

#include "net/clock.h"
#include "server/recycled_segments.h"
#include "server/role_settings.h"
#include "server/segment_file.h"
#include "server/shared.h"
#include "server/stream.h"
#include "server/versions.h"
#include "server/wal_receiver.h"

/* How long a connected receiver waits for this server to follow that primary, and how often it checks. */
#define FOLLOW_TIMEOUT_MS 2000
#define FOLLOW_POLL_MS	  10

/* libpqwalreceiver's function table with four functions wrapped, and their originals. */
static WalReceiverFunctionsType receiver_functions;
static walrcv_connect_fn plain_connect;
static walrcv_startstreaming_fn plain_startstreaming;
static walrcv_receive_fn plain_receive;
static walrcv_disconnect_fn plain_disconnect;

static emit_log_hook_type emit_log_before;

static bool
follows(uint64 term)
{
	PgraftRoleStatus role;

	pgraft_copy_role(&role);
	return role.following_term == term;
}

/* safety.md R1: request WAL only after the promotion's history entry is durable. following_term is set after that. */
static bool
await_following(uint64 term)
{
	static uint32 wait_event;
	int64_t deadline = pgraft_now_ms() + FOLLOW_TIMEOUT_MS;

	if (wait_event == 0)
		wait_event = WaitEventExtensionNew("PgraftFollow");
	ConditionVariablePrepareToSleep(&pgraft_shared->state_changed);
	while (!follows(term) && pgraft_now_ms() < deadline)
	{
		/* A stop request does not end this sleep. */
		ConditionVariableTimedSleep(&pgraft_shared->state_changed, FOLLOW_POLL_MS, wait_event);
		ProcessWalRcvInterrupts();
	}
	ConditionVariableCancelSleep();
	return follows(term);
}

static WalReceiverConn *
connect_to_followed(const char *conninfo, bool replication, bool logical, bool must_use_password, const char *appname,
					char **err)
{
	uint64 term = pgraft_followed_term(conninfo);
	WalReceiverConn *conn;

	if (MyBackendType == B_WAL_RECEIVER)
		pg_atomic_write_u64(&pgraft_shared->receiver_conninfo, pgraft_value_hash(conninfo));
	conn = plain_connect(conninfo, replication, logical, must_use_password, appname, err);
	if (conn == NULL || MyBackendType != B_WAL_RECEIVER || term == 0 || await_following(term))
		return conn;
	plain_disconnect(conn);
	*err = psprintf("this server does not follow the promotion of term " UINT64_FORMAT " yet", term);
	return NULL;
}

static bool
start_streaming(WalReceiverConn *conn, const WalRcvStreamOptions *options)
{
	WalRcvStreamOptions adjusted = *options;

	if (MyBackendType == B_WAL_RECEIVER)
	{
		TimeLineID timeline = options->proto.physical.startpointTLI;

		pgraft_recycled_segments_rename(options->startpoint, timeline);
		adjusted.startpoint = pgraft_segment_begin_timeline(timeline, options->startpoint);
	}
	return plain_startstreaming(conn, &adjusted);
}

/*
 * PostgreSQL checks for a stop request only when nothing is left to receive, which can take seconds with a busy
 * primary.  Stopping earlier is safe, because unreceived WAL has not been confirmed.
 */
static int
receive(WalReceiverConn *conn, char **buffer, pgsocket *wait_fd)
{
	if (MyBackendType == B_WAL_RECEIVER)
		ProcessWalRcvInterrupts();
	return plain_receive(conn, buffer, wait_fd);
}

static void
disconnect(WalReceiverConn *conn)
{
	plain_disconnect(conn);
	if (MyBackendType != B_WAL_RECEIVER || pg_atomic_read_u32(&pgraft_shared->stopped_receiver) == (uint32) MyProcPid)
		return;
	pg_atomic_fetch_add_u32(&pgraft_shared->streams_ended, 1);
	pgraft_wake_consensus();
}

static bool
names_segment(const char *text)
{
	for (; *text != '\0'; text++)
		if (strspn(text, "0123456789ABCDEF") == XLOG_FNAME_LEN)
			return true;
	return false;
}

/* The primary's error reaches us only as text, in any language.  All of its errors in reading WAL name the segment. */
static void
note_failure(const ErrorData *error)
{
	PgraftStreamFailures *failures = &pgraft_shared->stream_failures;
	const bool from_stream = strcmp(error->message_id, "could not receive data from WAL stream: %s") == 0;
	/* PostgreSQL 18 begins with the receiver's name, which would leave the status too little room for the cause. */
	const char *cause = strstr(error->message, "could not connect to the primary server");

	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	failures->count++;
	failures->wal_missing = from_stream && names_segment(error->message);
	strlcpy(failures->last, cause != NULL ? cause : error->message, sizeof failures->last);
	failures->last[strcspn(failures->last, "\n")] = '\0';
	for (char *c = failures->last; *c != '\0'; c++)
		if (*c < ' ' || *c > '~')
			*c = ' ';
	LWLockRelease(pgraft_shared->lock);
}

/* Every error ends a WAL receiver.  One that was told to stop has not failed. */
static void
emit_log(ErrorData *error)
{
	if (MyBackendType == B_WAL_RECEIVER && MyProc != NULL && error->elevel == FATAL && error->message_id != NULL &&
		error->sqlerrcode != ERRCODE_ADMIN_SHUTDOWN)
		note_failure(error);
	if (emit_log_before)
		emit_log_before(error);
}

PgraftStreamFailures
pgraft_wal_receiver_failures(void)
{
	PgraftStreamFailures failures;

	LWLockAcquire(pgraft_shared->lock, LW_SHARED);
	failures = pgraft_shared->stream_failures;
	LWLockRelease(pgraft_shared->lock);
	return failures;
}

int64_t
pgraft_wal_receiver_requested(void)
{
	pg_time_t requested;

	SpinLockAcquire(&WalRcv->mutex);
	requested = WalRcv->startTime;
	SpinLockRelease(&WalRcv->mutex);
	return requested;
}

bool
pgraft_wal_receiver_is_current(void)
{
	return WalRcvStreaming() && pg_atomic_read_u64(&pgraft_shared->receiver_conninfo) ==
									pg_atomic_read_u64(&pgraft_shared->wanted[PGRAFT_GUARDED_CONNINFO]);
}

void
pgraft_wal_receiver_preload(void)
{
	emit_log_before = emit_log_hook;
	emit_log_hook = emit_log;
	load_file("libpqwalreceiver", false);
	receiver_functions = *WalReceiverFunctions;
	plain_connect = receiver_functions.walrcv_connect;
	plain_startstreaming = receiver_functions.walrcv_startstreaming;
	plain_receive = receiver_functions.walrcv_receive;
	plain_disconnect = receiver_functions.walrcv_disconnect;
	receiver_functions.walrcv_connect = connect_to_followed;
	receiver_functions.walrcv_startstreaming = start_streaming;
	receiver_functions.walrcv_receive = receive;
	receiver_functions.walrcv_disconnect = disconnect;
	WalReceiverFunctions = &receiver_functions;
}

/* Like ShutdownWalRcv(), but does not wait: the receiver may be suspended, or blocked on a slow disk. */
bool
pgraft_wal_receiver_stop(void)
{
	pid_t pid = 0;
	bool never_started = false;

	SpinLockAcquire(&WalRcv->mutex);
	switch (WalRcv->walRcvState)
	{
		case WALRCV_STOPPED:
			break;
		case WALRCV_STARTING:
			WalRcv->walRcvState = WALRCV_STOPPED;
			never_started = true;
			break;
		case WALRCV_STREAMING:
		case WALRCV_WAITING:
		case WALRCV_RESTARTING:
			WalRcv->walRcvState = WALRCV_STOPPING;
			pid = WalRcv->pid;
			break;
		case WALRCV_STOPPING:
			pid = WalRcv->pid;
			break;
	}
	SpinLockRelease(&WalRcv->mutex);
	if (never_started)
		ConditionVariableBroadcast(&WalRcv->walRcvStoppedCV);
	if (pid != 0)
	{
		pg_atomic_write_u32(&pgraft_shared->stopped_receiver, (uint32) pid);
		kill(pid, SIGTERM);
	}
	return !WalRcvRunning();
}
