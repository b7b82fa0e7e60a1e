/*
 * stalled_leader.c
 *	  A leader that cannot accept commits reports the cause and steps down.
 *
 * core/policy.c decides when.  A promotion cannot be cancelled, so the server is fenced once another one leads.  That
 * also ends whatever blocked it, and it restarts as a standby.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "postmaster/postmaster.h"
#include "storage/proc.h"
#include "utils/wait_event.h"

#include "core/state_parts.h"
#include "net/clock.h"
#include "server/conflicts.h"
#include "server/process_text.h"
#include "server/role_steps.h"
#include "server/settings.h"
#include "server/sync_setting.h"

/*
 * When the cause is first reported (commits wait just as long, see gate.c), how often it is refreshed, and how long the
 * transfer waits for it to reach the Raft log.
 */
#define REPORT_AFTER_MS 2000
#define POLL_MS			500
#define COMMITTED_MS	500

static void
describe_replay(char *buf, size_t size)
{
	const PGPROC *startup = pgraft_startup_process();
	const PGPROC *blocker = pgraft_replay_blocker();
	char waiting[PGRAFT_VALUE_SIZE];
	char by[PGRAFT_VALUE_SIZE];

	if (startup == NULL)
	{
		strlcpy(buf, "replay has not begun", size);
		return;
	}
	pgraft_process_text(startup, waiting, sizeof waiting);
	if (blocker == NULL)
	{
		snprintf(buf, size, "PostgreSQL's recovery does not end: %s", waiting);
		return;
	}
	pgraft_process_text(blocker, by, sizeof by);
	snprintf(buf, size, "replay (%s) waits for %s", pgstat_get_wait_event(startup->wait_event_info), by);
}

static void
describe_setting(char *buf, size_t size)
{
	const PGPROC *behind = pgraft_sync_straggler();
	char text[PGRAFT_VALUE_SIZE];

	if (behind == NULL)
	{
		strlcpy(buf, "the synchronous setting is not in force", size);
		return;
	}
	pgraft_process_text(behind, text, sizeof text);
	snprintf(buf, size, "the synchronous setting is not applied yet by %s", text);
}

/* Describes the most likely reason why this server accepts no commits. */
static void
describe_cause(const PgraftTick *tick, char *buf, size_t size)
{
	const PgraftAction due = tick->due;

	if (RecoveryInProgress() && due != PGRAFT_COMMIT_INTENT)
		describe_replay(buf, size);
	else if (due == PGRAFT_SERVE && tick->unconfirmed_ms > Max(tick->stalled_ms + POLL_MS, REPORT_AFTER_MS))
		snprintf(buf, size, "its WAL reaches no majority: check port %d and the MTU between the servers",
				 PostPortNumber);
	else if (due == PGRAFT_SERVE)
		describe_setting(buf, size);
	else
		strlcpy(buf, "its promotion is not committed to the log", size);
}

void
pgraft_report_stall(PgraftTick *tick)
{
	int64_t now = pgraft_now_ms();

	if (tick->stalled_ms < REPORT_AFTER_MS)
	{
		tick->cause[0] = '\0';
		return;
	}
	if (tick->cause[0] == '\0' || now - tick->cause_ms > POLL_MS)
	{
		bool new = tick->cause[0] == '\0';

		describe_cause(tick, tick->cause, sizeof tick->cause);
		tick->cause_ms = now;
		if (new)
			ereport(LOG, errmsg("pgraft: this server leads and cannot accept commits: %s", tick->cause));
	}
	if (tick->role.message[0] == '\0')
		strlcpy(tick->role.message, tick->cause, sizeof tick->role.message);
}

/* Log the event before the transfer: the more leaders have given up, the longer the next one keeps trying. */
static bool
record_giving_up(PgraftTick *tick, uint64_t term)
{
	static PgraftEntry entry;
	int64_t now = pgraft_now_ms();

	if (pgraft_leader_gave_up(&tick->state, term))
		return true;
	if (tick->gave_up_term == term)
		return now - tick->gave_up_ms > COMMITTED_MS;
	tick->gave_up_term = term;
	tick->gave_up_ms = now;
	memset(&entry, 0, sizeof entry);
	entry.type = PGRAFT_ENTRY_EVENT;
	entry.term = term;
	entry.node_id = pgraft_node_id;
	entry.at_ms = pgraft_wall_ms();
	entry.u.event.type = PGRAFT_EVENT_GAVE_UP;
	pgraft_copy_text(entry.u.event.detail, sizeof entry.u.event.detail, tick->cause);
	pgraft_propose(tick, &entry);
	return false;
}

void
pgraft_step_give_up(PgraftTick *tick, int32_t node_id, uint64_t term)
{
	char message[PGRAFT_VALUE_SIZE];

	if (tick->cause[0] == '\0')
		describe_cause(tick, tick->cause, sizeof tick->cause);
	snprintf(message, sizeof message, "leadership goes to node %d, since this server cannot accept commits: %s",
			 node_id, tick->cause);
	pgraft_refuse_commits(tick, message);
	if (record_giving_up(tick, term))
		pgraft_step_transfer(tick, node_id);
}
