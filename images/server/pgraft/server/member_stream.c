/*
 * member_stream.c
 *	  See member_stream.h.
 *
 * A stream's name is unique.  It stays in shared memory from admission until the walsender has finished its cleanup.
 */
#include "postgres.h"

#include <signal.h>

#include "replication/walsender.h"
#include "replication/walsender_private.h"
#include "storage/proc.h"
#include "storage/spin.h"
#include "utils/formatting.h"

#include "core/sync_names.h"
#include "server/member_stream.h"
#include "server/role_settings.h"
#include "server/shared.h"

uint64
pgraft_stream_hash(const char *name)
{
	char *lower = asc_tolower(name, strlen(name));
	const uint64 hash = pgraft_value_hash(lower);

	/* The consensus worker resets no memory context. */
	pfree(lower);
	return hash;
}

bool
pgraft_stream_name(const PgraftState *state, int32_t node_id, char *buf, size_t size)
{
	const PgraftMember *member = pgraft_state_member(state, node_id);

	if (member == NULL || member->incarnation[0] == '\0')
		return false;
	pgraft_application_name(member, buf, size);
	return true;
}

void
pgraft_incomplete_name(int32_t node_id, char *buf, size_t size)
{
	snprintf(buf, size, "pgraft_node_%d_incomplete", node_id);
}

static uint64
name_of(ProcNumber number)
{
	return pg_atomic_read_u64(&pgraft_shared->processes[number].member);
}

static const PgraftReplayed nothing;

static PgraftReplayed
walsender_progress(pid_t pid)
{
	for (int i = 0; i < max_wal_senders; i++)
	{
		WalSnd *walsender = &WalSndCtl->walsnds[i];
		PgraftReplayed progress;
		bool found;

		SpinLockAcquire(&walsender->mutex);
		found = walsender->pid == pid;
		progress = (PgraftReplayed){
			.flushed = walsender->flush, .replayed = walsender->apply, .time_ms = walsender->replyTime / 1000};
		SpinLockRelease(&walsender->mutex);
		if (found)
			return progress;
	}
	return nothing;
}

PgraftReplayed
pgraft_stream_progress(const char *name)
{
	uint64 hash = pgraft_stream_hash(name);

	for (ProcNumber i = 0; i < pgraft_process_slots(); i++)
	{
		PgraftReplayed progress;

		if (name_of(i) != hash)
			continue;
		progress = walsender_progress(GetPGProcByNumber(i)->pid);
		pg_memory_barrier();

		/* If the name changed, the stream has ended and the pid may be another process's. */
		return name_of(i) == hash ? progress : nothing;
	}
	return nothing;
}

XLogRecPtr
pgraft_stream_flushed(const char *name)
{
	return pgraft_stream_progress(name).flushed;
}

static bool
contains(const uint64 *hashes, int n, uint64 hash)
{
	for (int i = 0; i < n; i++)
		if (hashes[i] == hash)
			return true;
	return false;
}

bool
pgraft_streams_end_except(const uint64 *kept, int n)
{
	bool left = false;

	for (ProcNumber i = 0; i < pgraft_process_slots(); i++)
	{
		uint64 hash = name_of(i);
		pid_t pid = GetPGProcByNumber(i)->pid;

		pg_memory_barrier();
		if (hash == 0 || contains(kept, n, hash) || name_of(i) != hash)
			continue;
		left = true;
		if (pid != 0)
			kill(pid, SIGTERM);
	}
	return !left;
}
