/*
 * transfer.c
 *	  See transfer.h.
 */
#include "net/membership/transfer.h"

#include <string.h>

#include "core/request_checks.h"
#include "core/state_parts.h"
#include "net/clock.h"
#include "net/config.h"
#include "net/membership/transitions.h"
#include "net/peers/heartbeat.h"
#include "net/peers/picture.h"
#include "net/raft/log.h"
#include "net/raft/raft_node.h"

#define STOP_DEADLINE_MS	 500
#define TRANSFER_DEADLINE_MS 5000

typedef enum TransferState
{
	TRANSFER_NONE = 0,
	TRANSFER_PROPOSED,	/* its entry is waiting to be committed */
	TRANSFER_PREPARING, /* the primary is preparing the switchover */
	TRANSFER_OVER		/* leadership has moved; cancel the switchover if this server leads again */
} TransferState;

static const unsigned transitions[] = {
	[TRANSFER_NONE] = PGRAFT_TO(TRANSFER_PROPOSED),
	[TRANSFER_PROPOSED] = PGRAFT_TO(TRANSFER_PREPARING) | PGRAFT_TO(TRANSFER_NONE),
	[TRANSFER_PREPARING] = PGRAFT_TO(TRANSFER_OVER) | PGRAFT_TO(TRANSFER_NONE),
	[TRANSFER_OVER] = PGRAFT_TO(TRANSFER_NONE) | PGRAFT_TO(TRANSFER_PROPOSED),
};

static struct
{
	TransferState state;
	int32_t to;
	uint64_t term; /* the term in which it began */
	int64_t since_ms;
} requested;

static uv_loop_t *loop;
static void (*on_aborted)(const PgraftOutcome *outcome);
static struct raft_transfer transfer;
static bool transferring; /* libraft holds `transfer` */
static bool stopping;

static void
set_state(TransferState state)
{
	pgraft_check_transition(transitions, requested.state, state, "go on with a transfer of leadership");
	requested.state = state;
}

static void
propose(int32_t to, PgraftTransferCause cause, PgraftProposalDone done)
{
	static PgraftEntry entry;

	memset(&entry, 0, sizeof entry);
	entry.type = PGRAFT_ENTRY_TRANSFER;
	entry.node_id = to;
	entry.u.cause = cause;
	pgraft_log_propose(&entry, done, 0);
}

static bool
still_leads(void)
{
	return pgraft_raft_leads() && pgraft_raft_term() == requested.term;
}

static bool
is_begun(void)
{
	return requested.state == TRANSFER_PROPOSED || requested.state == TRANSFER_PREPARING;
}

/*
 * While failover is paused only the logged candidate may be promoted (R18), so make this server the candidate again.
 * That also takes back the cause, of an entry that may yet be committed.
 */
static void
abort_transfer(const char *why)
{
	bool primary_prepares = requested.state == TRANSFER_PREPARING;
	PgraftOutcome outcome = pgraft_outcome(
		PGRAFT_OUTCOME_STATE, "Try again.", "the transfer to node %d was given up after %lld ms: %s; node %d leads",
		requested.to, (long long) (pgraft_now_ms() - requested.since_ms), why, pgraft_config->self.node_id);

	set_state(TRANSFER_NONE);
	if (primary_prepares)
		pgraft_config->hooks.want_switchover(0);
	propose(pgraft_config->self.node_id, PGRAFT_TRANSFER_OTHER, NULL);
	pgraft_config->hooks.log(outcome.message);
	on_aborted(&outcome);
}

static void
transfer_committed(uint64_t unused, bool committed)
{
	if (requested.state != TRANSFER_PROPOSED || !still_leads())
		return;
	if (!committed)
	{
		abort_transfer("it could not be written into the log");
		return;
	}
	set_state(TRANSFER_PREPARING);
	pgraft_config->hooks.want_switchover(requested.to);
}

void
pgraft_transfer_begin(int32_t to, PgraftTransferCause cause)
{
	set_state(TRANSFER_PROPOSED);
	requested.to = to;
	requested.term = pgraft_raft_term();
	requested.since_ms = pgraft_now_ms();
	propose(to, cause, transfer_committed);
}

void
pgraft_transfer_fail(const char *why)
{
	if (is_begun())
		abort_transfer(why);
}

/* Success needs no reply: the sender sees the new leader. The switchover is cancelled if this server leads again. */
void
pgraft_transfer_tick(void)
{
	if (is_begun() && !still_leads())
		set_state(requested.state == TRANSFER_PREPARING ? TRANSFER_OVER : TRANSFER_NONE);
	else if (is_begun() && raft_transferee(pgraft_raft()) == 0 &&
			 pgraft_now_ms() - requested.since_ms >= TRANSFER_DEADLINE_MS)
		abort_transfer("it took too long");
	if (requested.state != TRANSFER_OVER || !pgraft_raft_leads())
		return;
	set_state(TRANSFER_NONE);
	pgraft_config->hooks.want_switchover(0);
}

static void
transfer_done(struct raft_transfer *unused)
{
	transferring = false;

	/* Stop now: the new leader would transfer leadership back to a server that still responds. */
	if (stopping)
		uv_stop(loop);
	else if (is_begun() && still_leads())
		abort_transfer("it did not take over in time");
}

/* A server with incomplete data ranks last, because it would have to pass leadership on. */
static bool
is_better_voter(int32_t node_id, int32_t best)
{
	bool incomplete = pgraft_heartbeat_report_of(node_id)->incomplete;

	if (best == 0 || incomplete != pgraft_heartbeat_report_of(best)->incomplete)
		return best == 0 || !incomplete;
	return pgraft_raft_match_index(node_id) > pgraft_raft_match_index(best);
}

static int32_t
furthest_voter(void)
{
	const struct raft_configuration *configuration = pgraft_raft_configuration();
	int32_t best = 0;

	for (unsigned i = 0; i < configuration->n; i++)
	{
		int32_t id = (int32_t) configuration->servers[i].id;

		if (configuration->servers[i].role == RAFT_VOTER && id != pgraft_config->self.node_id &&
			pgraft_raft_heard_lately(id) && !pgraft_picture_is_hung(id) && is_better_voter(id, best))
			best = id;
	}
	return best;
}

bool
pgraft_transfer_to(int32_t node_id)
{
	int32_t candidate;

	if (transferring || !pgraft_raft_leads())
		return false;
	candidate = node_id != 0 ? node_id : furthest_voter();
	if (candidate == 0 || !pgraft_raft_heard_lately(candidate))
		return false;
	transferring = raft_transfer(pgraft_raft(), &transfer, (raft_id) candidate, transfer_done) == 0;
	return transferring;
}

/* The event needs no wait: libraft lets the candidate catch up with the log first. */
void
pgraft_transfer_give_up(int32_t node_id, const char *cause)
{
	static PgraftEntry entry; /* the last one that was proposed */

	/* libraft takes no entry during a transfer. */
	if (transferring || !pgraft_raft_leads())
		return;
	if (entry.term != pgraft_raft_term())
	{
		entry.type = PGRAFT_ENTRY_EVENT;
		entry.term = pgraft_raft_term();
		entry.node_id = pgraft_config->self.node_id;
		entry.at_ms = pgraft_wall_ms();
		entry.u.event.type = PGRAFT_EVENT_GAVE_UP;
		pgraft_copy_text(entry.u.event.detail, sizeof entry.u.event.detail, cause);
		pgraft_log_propose(&entry, NULL, 0);
	}
	pgraft_transfer_to(node_id);
}

static void
stop_anyway(uv_timer_t *timer)
{
	uv_stop(timer->loop);
}

void
pgraft_transfer_and_stop(void)
{
	static uv_timer_t deadline;

	if (stopping)
		return;
	stopping = true;
	if (!pgraft_transfer_to(0))
	{
		uv_stop(loop);
		return;
	}
	uv_timer_init(loop, &deadline);
	uv_timer_start(&deadline, stop_anyway, STOP_DEADLINE_MS, 0);
}

bool
pgraft_transfer_in_progress(void)
{
	return is_begun() || raft_transferee(pgraft_raft()) != 0;
}

bool
pgraft_transfer_allows_changes(void)
{
	return !pgraft_transfer_in_progress() && !transferring && !stopping;
}

void
pgraft_transfer_init(uv_loop_t *own_loop, void (*aborted)(const PgraftOutcome *outcome))
{
	loop = own_loop;
	on_aborted = aborted;
}
