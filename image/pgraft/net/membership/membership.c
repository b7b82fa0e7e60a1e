/*
 * membership.c
 *	  See membership.h.
 */
#include <stdio.h>
#include <string.h>

#include "net/clock.h"
#include "net/config.h"
#include "net/membership/membership_private.h"
#include "net/peers/presence.h"
#include "net/raft/log.h"
#include "net/raft/raft_node.h"

#define INVITE_AGAIN_MS 500
#define TRY_AGAIN_MS	1000

static void (*tell_ended)(const PgraftChange *change, const PgraftOutcome *outcome);

static void
membership_log(const char *what, int32_t node_id, const char *why)
{
	char message[320];

	snprintf(message, sizeof message, "node %d %s%s%s", node_id, what, why[0] == '\0' ? "" : ": ", why);
	pgraft_config->hooks.log(message);
}

static void
forgotten(uint64_t unused, bool committed)
{
	(void) unused;
	(void) committed;
	pgraft_membership.forgetting = false;
}

static void
forget_member(int32_t node_id)
{
	static PgraftEntry entry;

	memset(&entry, 0, sizeof entry);
	entry.type = PGRAFT_ENTRY_REMOVED;
	entry.node_id = node_id;
	pgraft_membership.forgetting = true;
	pgraft_log_propose(&entry, forgotten, 0);
}

static void
note_new_voter(int32_t node_id)
{
	static PgraftEntry entry;

	memset(&entry, 0, sizeof entry);
	entry.type = PGRAFT_ENTRY_EVENT;
	entry.node_id = node_id;
	entry.at_ms = pgraft_wall_ms();
	entry.term = pgraft_raft_term();
	entry.u.event.type = PGRAFT_EVENT_MEMBER_ADDED;
	snprintf(entry.u.event.detail, sizeof entry.u.event.detail, "node %d is a voter", node_id);
	pgraft_log_propose(&entry, NULL, 0);
}

static const char *
done_text(const PgraftMembership *m)
{
	switch (m->submitted.kind)
	{
		case PGRAFT_STEP_ADD:
			return "is added, without a vote until it has caught up";
		case PGRAFT_STEP_ASSIGN_STANDBY:
			return "gets the Raft log";
		case PGRAFT_STEP_ASSIGN_VOTER:
			return "is a voter";
		default:
			return m->change.asked && m->change.kind == PGRAFT_CHANGE_REMOVE
					   ? "is removed from the cluster"
					   : "has lost its state: it is removed, to be added anew";
	}
}

/* libraft has released raft_change. If status is not 0, the change may or may not be committed. */
static void
changed(struct raft_change *unused, int status)
{
	PgraftMembership *m = &pgraft_membership;

	(void) unused;
	m->changing = false;
	m->failed_ms = status == 0 ? 0 : pgraft_now_ms();
	if (status != 0)
	{
		membership_log("could not be changed in the configuration", m->submitted.node_id, raft_strerror(status));
		return;
	}
	membership_log(done_text(m), m->submitted.node_id, "");
	if (m->submitted.kind == PGRAFT_STEP_ASSIGN_VOTER)
		note_new_voter(m->submitted.node_id);
}

static int
membership_submit(const PgraftStep *step, const char *address)
{
	struct raft_change *raft_change = &pgraft_membership.raft_change;
	raft_id id = (raft_id) step->node_id;

	switch (step->kind)
	{
		case PGRAFT_STEP_ADD:
			return raft_add(pgraft_raft(), raft_change, id, address, changed);
		case PGRAFT_STEP_ASSIGN_STANDBY:
			return raft_assign(pgraft_raft(), raft_change, id, RAFT_STANDBY, changed);
		case PGRAFT_STEP_ASSIGN_VOTER:
			return raft_assign(pgraft_raft(), raft_change, id, RAFT_VOTER, changed);
		default:
			return raft_remove(pgraft_raft(), raft_change, id, changed);
	}
}

/* Sets `changing` first, because libraft may call back immediately. */
static void
change_configuration(const PgraftStep *step, const char *address)
{
	PgraftMembership *m = &pgraft_membership;
	int rc;

	m->changing = true;
	m->submitted = *step;
	rc = membership_submit(step, address);
	if (rc == 0)
		return;
	m->changing = false;
	m->failed_ms = pgraft_now_ms();
	membership_log("could not be changed in the configuration", step->node_id, raft_strerror(rc));
}

static void
membership_want_barrier(int32_t newcomer)
{
	PgraftMembership *m = &pgraft_membership;
	uint64_t index = pgraft_raft_configuration_index();

	if (m->wanted.ticket != 0 && m->wanted.configuration_index == index && m->wanted.node_id == newcomer)
		return;

	/* Start from the wall clock, so that tickets exceed those of a previous worker. */
	m->last_ticket = m->last_ticket == 0 ? (uint64_t) pgraft_wall_ms() : m->last_ticket + 1;
	m->wanted = (PgraftBarrier){.ticket = m->last_ticket, .configuration_index = index, .node_id = newcomer};
	pgraft_config->hooks.want_barrier(&m->wanted);
}

void
pgraft_membership_barrier_reached(uint64_t ticket)
{
	PgraftMembership *m = &pgraft_membership;

	if (ticket != 0 && ticket == m->wanted.ticket)
		m->reached = m->wanted;
}

static void
invite(const PgraftMembershipView *view, int32_t node_id)
{
	int64_t *invited_ms = &pgraft_membership.invited_ms[node_id];

	if (*invited_ms != 0 && view->now_ms - *invited_ms < INVITE_AGAIN_MS)
		return;
	*invited_ms = view->now_ms;
	pgraft_presence_invite(node_id, view->configuration_index, view->seen[node_id].incarnation);
}

static void
membership_finish(const PgraftOutcome *outcome)
{
	PgraftChange change = pgraft_membership.change;

	if (!change.asked)
		return;
	pgraft_presence_forget(change.node_id);
	memset(&pgraft_membership.change, 0, sizeof pgraft_membership.change);
	tell_ended(&change, outcome);
}

static void
take_step(const PgraftMembershipView *view, const PgraftChange *change, const PgraftStep *step)
{
	PgraftOutcome done = {.code = PGRAFT_OUTCOME_DONE, .index = raft_last_applied(pgraft_raft())};

	switch (step->kind)
	{
		case PGRAFT_STEP_NONE:
			break;
		case PGRAFT_STEP_CONNECT:
			pgraft_presence_meet(step->node_id, change->address);
			break;
		case PGRAFT_STEP_FORGET_MEMBER:
			forget_member(step->node_id);
			break;
		case PGRAFT_STEP_INVITE:
			invite(view, step->node_id);
			break;
		case PGRAFT_STEP_WANT_BARRIER:
			membership_want_barrier(step->node_id);
			break;
		case PGRAFT_STEP_ADD:
			if (pgraft_state_member(pgraft_log_state(), step->node_id) != NULL)
				forget_member(step->node_id);
			change_configuration(step, change->address);
			break;
		case PGRAFT_STEP_ASSIGN_STANDBY:
		case PGRAFT_STEP_ASSIGN_VOTER:
		case PGRAFT_STEP_REMOVE:
			change_configuration(step, "");
			break;
		case PGRAFT_STEP_DONE:
			membership_finish(&done);
			break;
		case PGRAFT_STEP_FAIL:
			membership_finish(&step->outcome);
			break;
	}
}

/*
 * Drops the work of an older term: another leader finishes it, or a repair finds it. Requests that libraft still holds
 * stay marked.
 */
static void
begin_term(PgraftMembership *m, uint64_t term)
{
	if (m->term == term)
		return;
	m->term = term;
	m->failed_ms = 0;
	memset(&m->change, 0, sizeof m->change);
	memset(&m->wanted, 0, sizeof m->wanted);
	memset(&m->reached, 0, sizeof m->reached);
	memset(m->invited_ms, 0, sizeof m->invited_ms);
}

void
pgraft_membership_tick(void)
{
	static PgraftMembershipView view;
	PgraftMembership *m = &pgraft_membership;
	PgraftChange change;
	PgraftStep step;
	int64_t now = pgraft_now_ms();

	begin_term(m, pgraft_raft_term());
	if (!pgraft_membership_settled() || (m->failed_ms != 0 && now - m->failed_ms < TRY_AGAIN_MS))
		return;
	pgraft_membership_view(&view);
	change = m->change.asked ? m->change : pgraft_membership_repair(&view);
	if (change.asked && view.seen[change.node_id].fresh && pgraft_view_server(&view, change.node_id) != NULL)
		m->change.deadline_ms = change.deadline_ms = now + PGRAFT_CONTACT_TIMEOUT_MS;
	step = pgraft_membership_step(&view, &change);
	take_step(&view, &change, &step);
}

void
pgraft_membership_begin(const PgraftChange *change)
{
	begin_term(&pgraft_membership, pgraft_raft_term());
	pgraft_membership.change = *change;
}

const PgraftChange *
pgraft_membership_change(void)
{
	const PgraftMembership *m = &pgraft_membership;

	return m->change.asked && m->term == pgraft_raft_term() ? &m->change : NULL;
}

bool
pgraft_membership_is_changing(void)
{
	return pgraft_membership.changing || pgraft_raft_configuration_changes();
}

void
pgraft_membership_init(void (*ended)(const PgraftChange *change, const PgraftOutcome *outcome))
{
	tell_ended = ended;
}
