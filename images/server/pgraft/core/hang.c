/*
 * hang.c
 *	  See hang.h.
 */
#include "core/hang.h"

/* Longer than the stalls of a merely busy machine: a failover ends all sessions, and the others may be just as busy. */
#define HANG_TIMEOUT_MS 10000

/* Centuries: this only keeps the shift defined. */
#define MAX_SHIFT 32

/* If the watcher itself has not run for longer, the machine stood still, and no part could make progress. */
#define LONGEST_LOOK_MS 1000

/* Counts the leaders that have given up since the last promotion.  R25 counts only those that had begun to promote. */
static int
leaders_given_up(const PgraftState *state, uint64_t term)
{
	const PgraftPromotion *last = pgraft_state_last_record(state);
	uint64_t counted = last == NULL ? 0 : last->term;
	int count = 0;

	for (int i = 0; i < state->n_events && count < MAX_SHIFT; i++)
	{
		const PgraftEvent *event = &state->events[i];

		if (event->type != PGRAFT_EVENT_GAVE_UP || event->term <= counted || event->term >= term)
			continue;
		counted = event->term;
		count++;
	}
	return count;
}

int64_t
pgraft_hang_timeout(const PgraftState *state, uint64_t term, int64_t stall_timeout_ms)
{
	const int64_t doubled = (int64_t) HANG_TIMEOUT_MS << leaders_given_up(state, term);

	return doubled > stall_timeout_ms ? doubled : stall_timeout_ms;
}

/* The part that reaches the timeout first may only be waiting for one that began to hang at about the same time. */
static PgraftPart
first_cause(const PgraftHangWatch *watch)
{
	PgraftPart part = PGRAFT_PART_LOG;

	while (part < PGRAFT_PART_ROLE_WORKER && watch->waited_ms[part] < HANG_TIMEOUT_MS / 2)
		part++;
	return part;
}

PgraftPart
pgraft_hang_update(PgraftHangWatch *watch, const PgraftProgressSign signs[PGRAFT_N_PARTS], int64_t timeout_ms,
				   int64_t now_ms)
{
	const int64_t passed = now_ms - watch->looked_ms < LONGEST_LOOK_MS ? now_ms - watch->looked_ms : LONGEST_LOOK_MS;
	bool any = false;

	watch->looked_ms = now_ms;
	for (PgraftPart part = PGRAFT_PART_LOG; part < PGRAFT_N_PARTS; part++)
	{
		const bool still =
			signs[part].awaited && watch->seen[part].awaited && signs[part].mark == watch->seen[part].mark;

		watch->seen[part] = signs[part];
		watch->waited_ms[part] = still ? watch->waited_ms[part] + passed : 0;

		/* Only progress ends a hang.  The timeout doubles as soon as this server has given up. */
		watch->hangs[part] = still && (watch->hangs[part] || watch->waited_ms[part] >= timeout_ms);
		any = any || watch->hangs[part];
	}
	return any ? first_cause(watch) : PGRAFT_PART_NONE;
}

bool
pgraft_hang_blocks_clients(PgraftPart part, bool holds_commits)
{
	return part == PGRAFT_PART_ROLE_WORKER ? holds_commits : part != PGRAFT_PART_NONE;
}

const char *
pgraft_hang_cause(PgraftPart part)
{
	static const char *const causes[PGRAFT_N_PARTS] = {
		[PGRAFT_PART_NONE] = "",
		[PGRAFT_PART_LOG] = "its log hangs: nothing reads it",
		[PGRAFT_PART_DISK] = "the disk of pg_wal hangs: no write to it completes",
		[PGRAFT_PART_LOCK] = "a process hangs with a lock that logins or commits need",
		[PGRAFT_PART_POSTMASTER] = "its postmaster hangs: it starts no process for a new connection",
		[PGRAFT_PART_ROLE_WORKER] = "its role worker hangs: it completes no tick",
	};

	return causes[part];
}

PgraftHangAction
pgraft_hang_decide(const PgraftHangView *view)
{
	if (view->part == PGRAFT_PART_NONE)
		return PGRAFT_HANG_STAY;

	/* R17 needs the role worker and the postmaster.  Clients would go on taking this server for the primary. */
	if (view->promoting_term != 0 && (!view->leader || view->current_term != view->promoting_term))
		return PGRAFT_HANG_STOP;

	/* The first promotion is the lowest voter's.  A standby that returns leadership in a pause makes no failover. */
	if (view->leader && view->candidate != 0 && (view->state->failover_enabled || view->promoting_term == 0) &&
		pgraft_state_last_record(view->state) != NULL)
		return PGRAFT_HANG_GIVE_UP;

	/* Only the role worker can release the commits and the WAL that it holds.  A restart does so too. */
	return view->part == PGRAFT_PART_ROLE_WORKER && view->holds_commits ? PGRAFT_HANG_STOP : PGRAFT_HANG_STAY;
}
