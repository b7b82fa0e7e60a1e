/*
 * leader_requests.c
 *	  See leader_requests.h.
 *
 * Settings and events are proposed as they arrive. Membership changes and transfers run one at a time (safety.md R14).
 * They wait until this leader is the primary and has no uncommitted repair. A timed pause waits until the log is applied.
 */
#include "net/membership/leader_requests.h"

#include <stdio.h>
#include <string.h>

#include "core/request_checks.h"
#include "core/timed_pause.h"
#include "net/clock.h"
#include "net/config.h"
#include "net/membership/membership.h"
#include "net/membership/pause.h"
#include "net/membership/transitions.h"
#include "net/membership/transfer.h"
#include "net/peers/peers.h"
#include "net/raft/leadership.h"
#include "net/raft/log.h"
#include "net/raft/raft_node.h"

#define BEGIN_DEADLINE_MS 10000
#define STREAM_WAIT_MS	  2000
#define MAX_JOBS		  64

typedef enum JobState
{
	JOB_NONE = 0, /* a free slot */
	JOB_WAITING,  /* until this leader is the primary and no other change is in progress */
	JOB_RUNNING,  /* its membership change or leadership transfer is in progress */
	JOB_PROPOSED  /* its entry is waiting to be committed */
} JobState;

typedef struct Job
{
	JobState state;
	int32_t from;
	uint64_t ticket;	/* the sender's */
	const void *stream; /* the connection it arrived on */
	PgraftRequest request;
	int64_t since_ms;
	uint64_t proposal; /* identifies the proposal in JOB_PROPOSED */
} Job;

static const unsigned transitions[] = {
	[JOB_NONE] = PGRAFT_TO(JOB_WAITING),
	[JOB_WAITING] = PGRAFT_TO(JOB_RUNNING) | PGRAFT_TO(JOB_PROPOSED) | PGRAFT_TO(JOB_NONE),
	[JOB_RUNNING] = PGRAFT_TO(JOB_NONE),
	[JOB_PROPOSED] = PGRAFT_TO(JOB_NONE),
};

static Job jobs[MAX_JOBS];
static uint64_t jobs_term; /* all jobs belong to this term */
static uint64_t last_proposal;
static void (*on_local_outcome)(int32_t leader, uint64_t ticket, const PgraftOutcome *outcome);

static const PgraftOutcome done = {.code = PGRAFT_OUTCOME_DONE};

/* ---- admission ---- */

/* Requests of these kinds run one at a time (R14). */
static bool
is_exclusive(PgraftRequestKind kind)
{
	return kind == PGRAFT_REQUEST_ADD_NODE || kind == PGRAFT_REQUEST_REMOVE_NODE || kind == PGRAFT_REQUEST_TRANSFER;
}

static bool
is_timed_pause(const PgraftRequest *request)
{
	return request->kind == PGRAFT_REQUEST_SET_CONFIG && strcmp(request->key, PGRAFT_PAUSE_KEY) == 0;
}

/* Replication status lags slightly, so a request that needs a streaming standby waits briefly before it fails. */
static bool
may_wait(const PgraftRequest *request, const PgraftOutcome *obstacle)
{
	return obstacle->code == PGRAFT_OUTCOME_STATE &&
		   (request->kind == PGRAFT_REQUEST_TRANSFER || request->kind == PGRAFT_REQUEST_REMOVE_NODE);
}

static bool
is_removal_of(const PgraftRequest *request, int32_t node_id)
{
	return request->kind == PGRAFT_REQUEST_REMOVE_NODE && request->node_id == node_id;
}

/* The old leader and the original sender may both request one removal. A removal also cancels that node's addition. */
static bool
compatible(const PgraftRequest *request, const PgraftRequest *other)
{
	return is_removal_of(request, other->node_id) &&
		   (other->kind == PGRAFT_REQUEST_REMOVE_NODE || other->kind == PGRAFT_REQUEST_ADD_NODE);
}

static PgraftOutcome
busy_with(const PgraftRequest *other)
{
	const char *what = other->kind == PGRAFT_REQUEST_ADD_NODE	   ? "node %d is being added"
					   : other->kind == PGRAFT_REQUEST_REMOVE_NODE ? "node %d is being removed"
																   : "leadership is being transferred";
	char message[PGRAFT_MESSAGE_SIZE];

	snprintf(message, sizeof message, what, other->node_id);
	return pgraft_outcome(PGRAFT_OUTCOME_BUSY, "Try again when that is done.", "%s", message);
}

static const PgraftRequest *
find_conflict(const PgraftRequest *request)
{
	for (const Job *other = jobs; other < jobs + MAX_JOBS; other++)
		if (other->state != JOB_NONE && is_exclusive(other->request.kind) && !compatible(request, &other->request))
			return &other->request;
	return NULL;
}

/* Also checks the running change, which outlives its job if the sender disconnects. */
static bool
is_busy(const PgraftRequest *request, PgraftOutcome *outcome)
{
	const PgraftChange *change = pgraft_membership_change();
	const PgraftRequest *other = find_conflict(request);
	PgraftRequest running = {0};

	if (other == NULL && change != NULL)
	{
		running.node_id = change->node_id;
		running.kind = change->kind == PGRAFT_CHANGE_ADD ? PGRAFT_REQUEST_ADD_NODE : PGRAFT_REQUEST_REMOVE_NODE;
		if (!compatible(request, &running))
			other = &running;
	}
	if (other != NULL)
		*outcome = busy_with(other);
	return other != NULL;
}

/* Is the request invalid, impossible, or in conflict with one in progress? */
static bool
is_refused(const PgraftRequest *request, PgraftOutcome *outcome)
{
	static PgraftMembershipView view;

	if (!pgraft_request_valid(request, outcome))
		return true;
	if (pgraft_transfer_in_progress())
	{
		*outcome = busy_with(&(PgraftRequest){.kind = PGRAFT_REQUEST_TRANSFER});
		return true;
	}
	if (is_exclusive(request->kind) && is_busy(request, outcome))
		return true;
	if (!pgraft_leadership_is_certain())
		return false;
	pgraft_membership_view(&view);
	return !pgraft_request_possible(&view, request, outcome) && !may_wait(request, outcome);
}

/* ---- execution ---- */

static void
set_state(Job *job, JobState state)
{
	pgraft_check_transition(transitions, job->state, state, "go on with a request as the leader");
	job->state = state;
}

static void
reply_to(int32_t from, uint64_t ticket, const PgraftOutcome *outcome)
{
	PgraftPeerMessage message = {.type = PGRAFT_PEER_OUTCOME, .seq = ticket};

	if (from == pgraft_config->self.node_id)
	{
		on_local_outcome(from, ticket, outcome);
		return;
	}
	message.term = pgraft_raft_term();
	message.u.outcome = *outcome;
	pgraft_peers_send(from, &message);
}

static void
reply(Job *job, const PgraftOutcome *outcome)
{
	set_state(job, JOB_NONE);
	reply_to(job->from, job->ticket, outcome);
}

/* If `committed` is false, the entry's fate is unknown. */
static void
job_committed(uint64_t proposal, bool committed)
{
	PgraftOutcome outcome = done;

	if (committed)
		outcome.index = raft_last_applied(pgraft_raft());
	else
		outcome = pgraft_outcome(PGRAFT_OUTCOME_UNSURE, "Look at pgraft_get_config().",
								 "node %d lost leadership meanwhile, so that the change may or may not have been made",
								 pgraft_config->self.node_id);
	for (Job *job = jobs; job < jobs + MAX_JOBS; job++)
		if (job->state == JOB_PROPOSED && job->proposal == proposal)
			reply(job, &outcome);
}

static void
propose_for(Job *job)
{
	static PgraftEntry entry;
	const PgraftRequest *request = &job->request;

	memset(&entry, 0, sizeof entry);
	if (request->kind == PGRAFT_REQUEST_SET_CONFIG)
	{
		entry.type = PGRAFT_ENTRY_CONFIG;
		strcpy(entry.u.config.key, request->key);
		strcpy(entry.u.config.value, request->value);
	}
	else
	{
		entry.type = PGRAFT_ENTRY_EVENT;
		entry.at_ms = request->at_ms;
		entry.term = request->term;
		entry.node_id = request->node_id;
		entry.u.event.type = request->event_type;
		snprintf(entry.u.event.detail, sizeof entry.u.event.detail, "%s", request->value);
	}
	set_state(job, JOB_PROPOSED);
	job->proposal = ++last_proposal;
	pgraft_log_propose(&entry, job_committed, job->proposal);
}

void
pgraft_leader_requests_begin(int32_t from, uint64_t ticket, const PgraftRequest *request)
{
	Job *job = jobs;
	PgraftOutcome outcome = pgraft_outcome(PGRAFT_OUTCOME_NO_LEADER, "Try again in a moment.", "node %d does not lead",
										   pgraft_config->self.node_id);

	if (ticket == 0)
		return;
	if (!pgraft_raft_leads() || is_refused(request, &outcome))
	{
		reply_to(from, ticket, &outcome);
		return;
	}
	while (job < jobs + MAX_JOBS && job->state != JOB_NONE)
		job++;
	if (job == jobs + MAX_JOBS)
	{
		outcome = pgraft_outcome(PGRAFT_OUTCOME_BUSY, "Try again in a moment.", "%d changes are under way", MAX_JOBS);
		reply_to(from, ticket, &outcome);
		return;
	}
	set_state(job, JOB_WAITING);
	job->from = from;
	job->ticket = ticket;
	job->request = *request;
	job->since_ms = pgraft_now_ms();
	job->stream = pgraft_peers_streams(from).from;
	jobs_term = pgraft_raft_term();
	if (!is_exclusive(request->kind) && !is_timed_pause(request))
		propose_for(job);
}

static void
begin_change(const PgraftRequest *request)
{
	PgraftChange change = {.node_id = request->node_id, .asked = true};

	change.kind = request->kind == PGRAFT_REQUEST_ADD_NODE ? PGRAFT_CHANGE_ADD : PGRAFT_CHANGE_REMOVE;
	change.deadline_ms = pgraft_now_ms() + PGRAFT_CONTACT_TIMEOUT_MS;
	strcpy(change.address, request->address);
	pgraft_membership_begin(&change);
}

/* Fails pending requests to add a node that is now being removed. */
static void
end_addition(int32_t node_id)
{
	PgraftOutcome outcome = pgraft_outcome(PGRAFT_OUTCOME_STATE, "", "node %d is being removed", node_id);

	for (Job *job = jobs; job < jobs + MAX_JOBS; job++)
	{
		if (job->state != JOB_NONE && job->request.kind == PGRAFT_REQUEST_ADD_NODE && job->request.node_id == node_id)
			reply(job, &outcome);
	}
}

/* Requires pgraft_membership_settled(). */
static void
run_job(Job *job)
{
	static PgraftMembershipView view;
	const PgraftRequest *request = &job->request;
	PgraftOutcome outcome;
	int32_t candidate;

	pgraft_membership_view(&view);
	if (!pgraft_request_possible(&view, request, &outcome))
	{
		if (!may_wait(request, &outcome) || pgraft_now_ms() - job->since_ms >= STREAM_WAIT_MS)
			reply(job, &outcome);
		return;
	}
	set_state(job, JOB_RUNNING);
	if (request->kind == PGRAFT_REQUEST_ADD_NODE ||
		(request->kind == PGRAFT_REQUEST_REMOVE_NODE && request->node_id != view.self))
	{
		if (request->kind == PGRAFT_REQUEST_REMOVE_NODE)
			end_addition(request->node_id);
		begin_change(request);
		return;
	}
	candidate = request->kind == PGRAFT_REQUEST_TRANSFER && request->node_id != 0 ? request->node_id
																				  : pgraft_best_candidate(&view);
	if (candidate != 0)
	{
		pgraft_transfer_begin(candidate, request->cause);
		return;
	}
	outcome = pgraft_outcome(PGRAFT_OUTCOME_STATE, "Wait until another voter streams and has caught up.",
							 "node %d leads, and no other voter could take over", view.self);
	reply(job, &outcome);
}

/* A duplicate of a running job shares its outcome. */
static bool
is_duplicate(const Job *job)
{
	for (const Job *other = jobs; other < jobs + MAX_JOBS; other++)
		if (other != job && other->state == JOB_RUNNING && other->request.kind == job->request.kind &&
			other->request.node_id == job->request.node_id)
			return true;
	return false;
}

static void
give_up_waiting(Job *job)
{
	PgraftOutcome outcome;

	if (pgraft_membership_is_changing())
		outcome = pgraft_outcome(PGRAFT_OUTCOME_BUSY, "Try again when it is done.",
								 "another change of the members is under way");
	else
		outcome = pgraft_outcome(PGRAFT_OUTCOME_NO_LEADER, "Try again when it accepts writes.",
								 "node %d leads, but does not serve as the primary yet", pgraft_config->self.node_id);
	reply(job, &outcome);
}

static void
propose_pause(Job *job)
{
	int seconds = 0;

	(void) pgraft_pause_parse(job->request.value, &seconds); /* is_refused() has checked it */
	set_state(job, JOB_PROPOSED);
	job->proposal = ++last_proposal;
	pgraft_pause_set(seconds, job_committed, job->proposal);
}

static void
wait_to_begin(Job *job)
{
	if (is_exclusive(job->request.kind) && is_duplicate(job))
		set_state(job, JOB_RUNNING);
	else if (is_timed_pause(&job->request) && pgraft_pause_may_change())
		propose_pause(job);
	else if (is_exclusive(job->request.kind) && pgraft_membership_settled())
		run_job(job);
	else if (pgraft_now_ms() - job->since_ms >= BEGIN_DEADLINE_MS)
		give_up_waiting(job);
}

void
pgraft_leader_requests_tick(void)
{
	bool same_term = pgraft_raft_leads() && jobs_term == pgraft_raft_term();

	for (Job *job = jobs; job < jobs + MAX_JOBS; job++)
	{
		if (job->state == JOB_NONE)
			continue;
		if (!same_term || job->stream != pgraft_peers_streams(job->from).from)
			set_state(job, JOB_NONE);
		else if (job->state == JOB_WAITING)
			wait_to_begin(job);
	}
}

/* Called when a membership change has ended. */
static void
members_changed(const PgraftChange *change, const PgraftOutcome *outcome)
{
	PgraftRequestKind kind = change->kind == PGRAFT_CHANGE_ADD ? PGRAFT_REQUEST_ADD_NODE : PGRAFT_REQUEST_REMOVE_NODE;

	for (Job *job = jobs; job < jobs + MAX_JOBS; job++)
	{
		if (job->state == JOB_RUNNING && job->request.kind == kind && job->request.node_id == change->node_id)
			reply(job, outcome);
	}
}

/* Called when a transfer was aborted. */
static void
transfer_aborted(const PgraftOutcome *outcome)
{
	for (Job *job = jobs; job < jobs + MAX_JOBS; job++)
	{
		if (job->state == JOB_RUNNING &&
			(job->request.kind == PGRAFT_REQUEST_TRANSFER || is_removal_of(&job->request, pgraft_config->self.node_id)))
			reply(job, outcome);
	}
}

void
pgraft_leader_requests_init(uv_loop_t *loop,
							void (*outcome)(int32_t leader, uint64_t ticket, const PgraftOutcome *outcome))
{
	on_local_outcome = outcome;
	pgraft_membership_init(members_changed);
	pgraft_transfer_init(loop, transfer_aborted);
}
