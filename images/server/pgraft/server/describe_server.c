/*
 * describe_server.c
 *	  See describe_server.h.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "replication/walreceiver.h"
#include "utils/timestamp.h"

#include "server/commit_hold.h"
#include "server/describe_server.h"
#include "server/gate.h"
#include "server/own_wal.h"
#include "server/removal.h"
#include "server/shared.h"

static int64_t
unix_ms(TimestampTz at)
{
	return at / 1000 + (int64_t) (POSTGRES_EPOCH_JDATE - UNIX_EPOCH_JDATE) * SECS_PER_DAY * 1000;
}

/* Without XidGenLock, whose holder may wait for the disk.  The oldest is read first, so that it is not the newer one. */
static uint32_t
transaction_age(void)
{
	const volatile TransamVariablesData *variables = TransamVariables;
	const TransactionId oldest = variables->oldestXid;

	pg_read_barrier();
	return (TransactionId) variables->nextXid.value - oldest;
}

static void
describe_recovery(PgraftServerFacts *server)
{
	TimestampTz newest = GetLatestXTime();

	server->removed = pgraft_is_removed();
	server->running =
		HotStandbyActive() && !server->removed && !pgraft_is_unconfirmed() && !pgraft_own_wal_is_unreplayed();
	server->replayed_lsn = GetXLogReplayRecPtr(NULL);
	server->written_lsn = Max(GetWalRcvFlushRecPtr(NULL, NULL), server->replayed_lsn);
	server->replayed_at_ms = newest == 0 ? 0 : unix_ms(newest);
	server->replay_paused = GetRecoveryPauseState() != RECOVERY_NOT_PAUSED;
}

/* R36: load balancers and poolers must not send clients to a server that would keep them waiting. */
static void
describe_hang(PgraftServerFacts *server, PgraftPart part)
{
	/* Without its role worker, a standby does not even learn that its primary has changed. */
	if (part != PGRAFT_PART_NONE && server->role == PGRAFT_ROLE_STANDBY)
		server->role = PGRAFT_ROLE_WAITING;
	if (pgraft_hang_blocks_clients(part, pgraft_commits_are_held()))
		server->running = server->writable = false;
}

void
pgraft_describe_server(PgraftServerFacts *server)
{
	server->present = true;
	/* Read before the role, which a promotion publishes first, so that a writable server appears as the primary. */
	server->in_recovery = RecoveryInProgress();
	server->writable = !server->in_recovery && pgraft_commits_open();
	LWLockAcquire(pgraft_shared->lock, LW_SHARED);
	server->role = pgraft_server_role(pgraft_shared->role.action, pgraft_shared->role.following_term);
	/* It serves its reports, and an alert for a server that does not come back would be false. */
	if (pgraft_shared->role.awaits_reports)
		server->role = PGRAFT_ROLE_STANDBY;
	server->sync_in_force = pgraft_shared->role.sync_in_force;
	LWLockRelease(pgraft_shared->lock);
	server->started_ms = unix_ms(PgStartTime);
	server->version = PG_VERSION_NUM;
	server->extension_version = PGRAFT_VERSION;
	server->transaction_age = transaction_age();
	if (server->in_recovery)
		describe_recovery(server);
	else
	{
		server->running = true;
		server->written_lsn = server->replayed_lsn = GetFlushRecPtr(NULL);
	}
	describe_hang(server, pgraft_shared->hung_part);
}
