/*
 * hang_watch.c
 *	  See hang_watch.h.
 *
 * This runs in a libuv callback.  It reads the Raft status and state without the lock, since this process writes them.
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"

#include "net/clock.h"
#include "net/consensus/consensus.h"
#include "server/commit_hold.h"
#include "server/hang_candidate.h"
#include "server/hang_watch.h"
#include "server/progress_signs.h"
#include "server/shared.h"

#define LOOK_INTERVAL_MS 100

/* How long a line of this worker waits for room in the log. */
#define LOG_WAIT_MS 100

static emit_log_hook_type previous_log_hook;

/* A log that hangs must not stop the one process that can act on it.  Only the first lost line is waited for. */
static void
never_block(ErrorData *report)
{
	static bool had_room = true;

	had_room = pgraft_log_has_room(had_room ? LOG_WAIT_MS : 0);
	if (!had_room)
		report->output_to_server = false;
	else if (previous_log_hook)
		previous_log_hook(report);
}

static void
publish(PgraftPart part)
{
	pgraft_consensus_set_hung(part != PGRAFT_PART_NONE);
	if (part == pgraft_shared->hung_part)
		return;
	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	pgraft_shared->hung_part = part;
	LWLockRelease(pgraft_shared->lock);
	if (part == PGRAFT_PART_NONE)
		ereport(LOG, errmsg("pgraft: this server makes progress again"));
	else
		ereport(LOG, errmsg("pgraft: this server makes no progress: %s", pgraft_hang_cause(part)),
				errhint("Restart its container if that lasts."));
}

static void
give_up(const PgraftHangView *view)
{
	static uint64 logged_term;

	if (logged_term != view->current_term)
		ereport(LOG, errmsg("pgraft: this server gives up leadership to node %d, in term " UINT64_FORMAT ": %s",
							view->candidate, view->current_term, pgraft_hang_cause(view->part)));
	logged_term = view->current_term;
	pgraft_consensus_give_up(view->candidate, pgraft_hang_cause(view->part));
}

/*
 * An immediate shutdown needs a postmaster that runs and can log, and waits five seconds for a child that hangs.  The
 * children of a killed one exit, or the entry point kills them (node/volume/data-lock.sh).
 */
static void
stop_server(const PgraftHangView *view)
{
	const bool in_switchover = view->part == PGRAFT_PART_ROLE_WORKER && view->holds_commits;

	ereport(LOG, errmsg("pgraft: this server stops, to come back as a standby: %s",
						in_switchover ? "its role worker hangs in a switchover" : pgraft_hang_cause(view->part)));
	if (kill(PostmasterPid, SIGKILL) != 0)
		ereport(LOG, errmsg("could not signal the postmaster: %m"));
}

static PgraftHangView
view_of(PgraftPart part, const PgraftRaftStatus *raft, const PgraftState *state)
{
	PgraftRoleStatus role;

	pgraft_copy_role(&role);
	return (PgraftHangView){
		.part = part,
		.leader = raft->role == PGRAFT_RAFT_LEADER,
		.current_term = raft->term,
		.promoting_term = role.promoting_term,
		.holds_commits = pgraft_commits_are_held(),
		.candidate = raft->role == PGRAFT_RAFT_LEADER ? pgraft_hang_candidate(raft, state, part) : 0,
		.state = state,
	};
}

static void
look(uv_timer_t *timer)
{
	static PgraftHangWatch watch;
	const PgraftRaftStatus *raft = &pgraft_shared->raft;
	const PgraftState *state = &pgraft_shared->state;
	const int64_t now = pgraft_now_ms();
	const int64_t timeout =
		pgraft_hang_timeout(state, raft->term, pgraft_stall_timeout(state, raft->term, raft->sync_ms));
	PgraftProgressSign signs[PGRAFT_N_PARTS] = {0};
	PgraftHangView view;
	PgraftPart part;

	if (raft->role == PGRAFT_RAFT_LEADER)
		pgraft_hang_note_streams(raft, state);
	pgraft_read_progress_signs(signs, now);
	part = pgraft_hang_update(&watch, signs, timeout, now);
	publish(part);
	if (part == PGRAFT_PART_NONE)
		return;
	view = view_of(part, raft, state);
	switch (pgraft_hang_decide(&view))
	{
		case PGRAFT_HANG_STAY:
			break;
		case PGRAFT_HANG_GIVE_UP:
			give_up(&view);
			break;
		case PGRAFT_HANG_STOP:
			uv_timer_stop(timer);
			stop_server(&view);
			break;
	}
}

void
pgraft_hang_watch_begin(uv_loop_t *loop)
{
	static uv_timer_t timer;

	previous_log_hook = emit_log_hook;
	emit_log_hook = never_block;
	uv_timer_init(loop, &timer);
	uv_timer_start(&timer, look, LOOK_INTERVAL_MS, LOOK_INTERVAL_MS);
}
