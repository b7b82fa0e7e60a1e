/*
 * sql_status.c
 *	  The SQL functions that read this server's status.  Each copies what it needs under the lock, then reports.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "fmgr.h"
#include "funcapi.h"
#include "miscadmin.h"
#include "utils/builtins.h"

#include "core/server_role.h"
#include "net/files.h"
#include "server/gate.h"
#include "server/own_wal.h"
#include "server/settings.h"
#include "server/shared.h"
#include "server/sql_text.h"

PG_FUNCTION_INFO_V1(pgraft_is_leader);
PG_FUNCTION_INFO_V1(pgraft_get_leader);
PG_FUNCTION_INFO_V1(pgraft_get_term);
PG_FUNCTION_INFO_V1(pgraft_quorum_met);
PG_FUNCTION_INFO_V1(pgraft_get_worker_state);
PG_FUNCTION_INFO_V1(pgraft_get_version);
PG_FUNCTION_INFO_V1(pgraft_get_cluster_version);
PG_FUNCTION_INFO_V1(pgraft_get_cluster_status);

#define STATUS_COLUMNS 21

/* A deploy writes it.  A version in the image or in a setting would replace every server at each release. */
#define CLUSTER_VERSION_FILE "/var/lib/postgresql/cluster/version"

/* The part of the replicated state that we report.  Copying all of it would hold the lock too long. */
typedef struct Summary
{
	char cluster_name[PGRAFT_VALUE_SIZE];
	bool failover_enabled;
	bool promoted;
	PgraftPromotion last; /* valid if promoted */
	PgraftPart hung_part;
} Summary;

static PgraftRaftStatus
raft_status(void)
{
	PgraftRaftStatus raft;

	pgraft_require_shared();
	pgraft_copy_raft(&raft);
	return raft;
}

static void
copy_summary(Summary *summary)
{
	const PgraftState *state = &pgraft_shared->state;
	const PgraftPromotion *last;

	memset(summary, 0, sizeof *summary);
	LWLockAcquire(pgraft_shared->lock, LW_SHARED);
	strlcpy(summary->cluster_name, state->cluster_name, sizeof summary->cluster_name);
	summary->failover_enabled = state->failover_enabled;
	last = pgraft_state_last_record(state);
	summary->hung_part = pgraft_shared->hung_part;
	summary->promoted = last != NULL;
	if (last != NULL)
		summary->last = *last;
	LWLockRelease(pgraft_shared->lock);
}

Datum
pgraft_is_leader(PG_FUNCTION_ARGS)
{
	PG_RETURN_BOOL(raft_status().role == PGRAFT_RAFT_LEADER);
}

Datum
pgraft_get_leader(PG_FUNCTION_ARGS)
{
	PG_RETURN_INT64(raft_status().leader_id);
}

Datum
pgraft_get_term(PG_FUNCTION_ARGS)
{
	PG_RETURN_INT64((int64) raft_status().term);
}

Datum
pgraft_quorum_met(PG_FUNCTION_ARGS)
{
	PG_RETURN_BOOL(raft_status().quorum);
}

Datum
pgraft_get_worker_state(PG_FUNCTION_ARGS)
{
	bool consensus;
	bool role;

	pgraft_require_shared();
	LWLockAcquire(pgraft_shared->lock, LW_SHARED);
	consensus = pgraft_shared->consensus_pid != 0;
	role = pgraft_shared->role_pid != 0;
	LWLockRelease(pgraft_shared->lock);
	if (consensus && role)
		PG_RETURN_TEXT_P(cstring_to_text("running"));
	PG_RETURN_TEXT_P(cstring_to_text(consensus ? "role worker restarting"
									 : role	   ? "consensus worker restarting"
											   : "restarting"));
}

Datum
pgraft_get_version(PG_FUNCTION_ARGS)
{
	PG_RETURN_TEXT_P(cstring_to_text(PGRAFT_VERSION));
}

Datum
pgraft_get_cluster_version(PG_FUNCTION_ARGS)
{
	char line[128];
	size_t length;

	pgraft_require_shared();
	errno = pgraft_read_file(CLUSTER_VERSION_FILE, line, sizeof(line));
	if (errno == ENOENT)
		PG_RETURN_NULL();
	if (errno != 0)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not read file \"%s\": %m", CLUSTER_VERSION_FILE));

	/* ASCII is valid in every encoding of a database. */
	length = strspn(line, "0123456789.+-abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ");
	if (length == 0 || strcmp(line + length, "\n") != 0)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED), errmsg("file \"%s\" holds no version", CLUSTER_VERSION_FILE),
				errhint("Remove the file. The next deploy that changes a server writes it again."));
	PG_RETURN_TEXT_P(cstring_to_text_with_len(line, (int) length));
}

static uint64
messages_processed(const PgraftCounters *counters)
{
	uint64 sum = 0;

	for (int i = 0; i < PGRAFT_MESSAGE_KINDS; i++)
		sum += counters->received[i];
	return sum;
}

static void
fill_status(Datum *values, bool *nulls, const PgraftRaftStatus *raft, const Summary *state,
			const PgraftRoleStatus *role)
{
	int i = 0;

	values[i++] = Int32GetDatum(pgraft_node_id);
	values[i++] = Int64GetDatum((int64) raft->term);
	values[i++] = Int64GetDatum(raft->leader_id);
	values[i++] = CStringGetTextDatum(pgraft_raft_role_name(raft->role));
	values[i++] = Int32GetDatum(raft->n_peers);
	values[i++] = Int64GetDatum((int64) messages_processed(&raft->counters));
	values[i++] = Int64GetDatum((int64) raft->counters.heartbeats_sent);
	values[i++] = Int64GetDatum((int64) raft->counters.elections);
	values[i++] = Int64GetDatum((int64) raft->commit_index);
	values[i++] = Int64GetDatum((int64) raft->last_applied);
	values[i++] = pgraft_text_datum(state->cluster_name);
	values[i++] = CStringGetTextDatum(pgraft_name);
	values[i++] = BoolGetDatum(raft->quorum);
	nulls[i] = nulls[i + 1] = nulls[i + 2] = !state->promoted;
	values[i++] = Int64GetDatum((int64) state->last.term);
	values[i++] = Int32GetDatum(state->last.node_id);
	values[i++] = Int32GetDatum((int32) state->last.timeline);
	values[i++] = CStringGetTextDatum(pgraft_server_role_name(pgraft_server_role(role->action, role->following_term)));
	values[i++] = BoolGetDatum(!RecoveryInProgress() && pgraft_commits_open());
	values[i++] = BoolGetDatum(role->sync_in_force);
	values[i++] = BoolGetDatum(state->failover_enabled);
	nulls[i] = role->message[0] == '\0';
	values[i++] = CStringGetTextDatum(role->message);
	Assert(i == STATUS_COLUMNS);
}

Datum
pgraft_get_cluster_status(PG_FUNCTION_ARGS)
{
	PgraftRaftStatus raft = raft_status();
	Summary summary;
	PgraftRoleStatus role;
	TupleDesc description;
	Datum values[STATUS_COLUMNS];
	bool nulls[STATUS_COLUMNS] = {false};

	if (get_call_result_type(fcinfo, NULL, &description) != TYPEFUNC_COMPOSITE)
		elog(ERROR, "return type must be a row type");
	copy_summary(&summary);
	pgraft_copy_role(&role);
	if (summary.hung_part != PGRAFT_PART_NONE)
		strlcpy(role.message, pgraft_hang_cause(summary.hung_part), sizeof role.message);
	else if (role.message[0] == '\0' && pgraft_own_wal_is_unreplayed())
		strlcpy(role.message, PGRAFT_OWN_WAL_MESSAGE, sizeof role.message);
	fill_status(values, nulls, &raft, &summary, &role);
	PG_RETURN_DATUM(HeapTupleGetDatum(heap_form_tuple(BlessTupleDesc(description), values, nulls)));
}
