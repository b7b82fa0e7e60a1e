/*
 * links_roles.h
 *	  The model servers' WAL and role workers, which take the steps that the real policy names.
 */
#ifndef LINKS_ROLES_H
#define LINKS_ROLES_H

#include "core/candidate.h"

#include "check.h"
#include "links_network.h"

#define TICK_MS			  100
#define PRIMARY_SEARCH_MS 10000 /* as in node/data/rejoin.sh */
#define REJOIN_GRANT_MS	  10000 /* as in server/primary_steps.c */

static PgraftPosition acknowledged;
static int64_t acknowledged_ms;

static inline PgraftReport
report_of(const Server *s)
{
	PgraftReport report = s->former;

	if (!s->incomplete && !s->voter_only)
	{
		report.end_lsn = s->end;
		report.n_entries = s->n_history < PGRAFT_REPORT_ENTRIES ? s->n_history : PGRAFT_REPORT_ENTRIES;
		memcpy(report.entries, &s->history[s->n_history - report.n_entries],
			   (size_t) report.n_entries * sizeof *report.entries);
	}
	report.term = s->term;
	report.incomplete = s->incomplete || s->voter_only;
	report.wants_rejoin = s->voter_only;
	return report;
}

/* The primary of this server's term, if it knows one. */
static inline Server *
primary_of(const Server *s)
{
	Server *leader = &model.servers[s->process.leader];

	return leader->process.promoted && pgraft_state_last_record(&model.state)->term == s->term ? leader : NULL;
}

static inline void
adopt_history(Server *s)
{
	s->n_history = model.state.n_history;
	memcpy(s->history, model.state.history, (size_t) s->n_history * sizeof *s->history);
}

/* An entry is committed only while a majority answers. */
static inline void
commit(Server *s, PgraftEntryType type)
{
	static PgraftEntry entry;

	if (s->process.majority_ms != model.now)
		return;
	entry.type = type;
	entry.term = s->term;
	entry.node_id = s->id;
	if (type == PGRAFT_ENTRY_EVENT)
		entry.u.event = (__typeof__(entry.u.event)){.type = PGRAFT_EVENT_GAVE_UP};
	if (type == PGRAFT_ENTRY_RECORD)
	{
		entry.u.record.n_entries = s->n_history;
		memcpy(entry.u.record.entries, s->history, (size_t) s->n_history * sizeof *s->history);
	}
	CHECK(pgraft_state_apply(&model.state, &entry));
	s->log++;
	model.changed_ms = model.now;
}

/* A server that has a promotion in its history, but no WAL of it, restarts before it reports. */
static inline void
freeze(Server *s)
{
	const int in_use = pgraft_entries_in_use(s->history, s->n_history, s->end);

	model.changed_ms = model.now;
	s->process.following_term = 0;
	if (s->process.freezing_term != s->term)
		s->process.frozen_ms = model.now + between(0, 500);
	s->process.freezing_term = s->term;
	if (model.now < s->process.frozen_ms)
		return;
	if (in_use == s->n_history)
		s->process.report = report_of(s);
	else
		restart(s);
	s->n_history = in_use;
}

static inline void
promote(Server *s)
{
	const PgraftPromotion *last = &s->history[s->n_history - 1];

	CHECK(pgraft_position_compare((PgraftPosition){last->term, s->end}, acknowledged) >= 0);
	s->history[s->n_history++] = history_entry(s->term, s->id, last->timeline + 1, last->timeline, s->end++);
	s->process.promoting_term = s->term;
	s->process.promoted = true;
	s->process.confirmed_ms = model.changed_ms = model.now;
}

static inline void
follow(Server *s)
{
	if (s->process.following_term == s->term)
		return;
	adopt_history(s);
	s->process.following_term = s->term;
}

/* Clients keep writing.  Streams lag by chance, so any standby may be the one that is ahead. */
static inline void
write_wal(Server *primary)
{
	primary->end += 10;
	primary->process.flushed[primary->id] = primary->end;
	EACH_SERVER(s)
	{
		if (s == primary || s->process.following_term != primary->term || !reaches(s, primary, PGRAFT_PORT_POSTGRES))
			continue;
		primary->process.flushed[s->id] = s->end = primary->end - (uint64_t) between(0, 9);
		s->incomplete = false;
	}
}

static inline void
ask_to_rejoin(Server *s, const Server *primary)
{
	s->process.report.wants_rejoin = true;
	if (!s->incomplete && primary->process.granted != s->id)
		return;
	s->former = s->process.report;
	s->voter_only = true;
	s->source = 0;
	s->stopped_ms = model.changed_ms = model.now;
	s->rejoin_ms = model.now + PRIMARY_SEARCH_MS;
}

/* Intact data is started again if no primary answers.  Once the copy has begun, it needs a primary to its end. */
static inline void
rejoin_tick(Server *s)
{
	const Server *primary = primary_of(s);
	const bool answers = primary != NULL && reaches(s, primary, PGRAFT_PORT_POSTGRES);

	s->process.report = report_of(s);
	if (answers && s->source != s->term)
	{
		s->source = s->term;
		s->incomplete = true;
		s->rejoin_ms = model.now + between(1000, 15000);
	}
	if (model.now < s->rejoin_ms || (s->source != 0 && !answers))
		return;
	if (answers)
	{
		adopt_history(s);
		s->end = primary->end;
	}
	s->voter_only = false;
	restart(s);
}

/* As server/confirmation_watch.c. */
static inline void
watch_confirmations(Server *s, PgraftView *view)
{
	Process *own = &s->process;
	uint64_t majority = 0;

	EACH_SERVER(standby)
	{
		int as_far = 0;

		view->confirmations.streamed[standby->id] = own->flushed[standby->id] != 0;
		EACH_SERVER(other)
		{
			as_far += own->flushed[other->id] >= own->flushed[standby->id];
		}
		if (as_far > model.n / 2 && own->flushed[standby->id] > majority)
			majority = own->flushed[standby->id];
	}
	view->confirmations.any = majority > s->history[s->n_history - 1].fork_lsn;
	if (majority != own->confirmed && view->confirmations.any && own->majority_ms == model.now)
	{
		acknowledged = (PgraftPosition){s->term, majority};
		acknowledged_ms = model.now;
	}
	if (majority != own->confirmed || pgraft_candidate_to_take_over(view) == 0)
		own->confirmed_ms = model.now;
	own->confirmed = majority;
	view->confirmations.missing_ms = model.now - own->confirmed_ms;
}

static inline void
grant_rejoin(Server *s, const PgraftView *view)
{
	const int32_t before = s->process.granted;

	s->process.granted = pgraft_grant_rejoin(view->voters, view->n_voters, NULL, 0, s->id, before,
											 before != 0 && model.now - s->process.granted_ms > REJOIN_GRANT_MS);
	if (s->process.granted != before)
		s->process.granted_ms = model.changed_ms = model.now;
}

static inline void
transfer(Server *s, Server *to)
{
	if (!talk(s, to))
		return;
	to->log = s->log;
	stand(to, true);
}

static inline void
act(Server *s, const PgraftView *view, PgraftDecision decision)
{
	switch (decision.action)
	{
		case PGRAFT_FREEZE:
			freeze(s);
			break;
		case PGRAFT_FOLLOW:
			if (primary_of(s) != NULL)
				follow(s);
			break;
		case PGRAFT_REJOIN:
			if (primary_of(s) != NULL)
				ask_to_rejoin(s, primary_of(s));
			break;
		case PGRAFT_COMMIT_INTENT:
			commit(s, PGRAFT_ENTRY_INTENT);
			break;
		case PGRAFT_PROMOTE:
			promote(s);
			break;
		case PGRAFT_COMMIT_RECORD:
			commit(s, PGRAFT_ENTRY_RECORD);
			break;
		case PGRAFT_SERVE:
			grant_rejoin(s, view);
			break;
		case PGRAFT_GIVE_UP:
			if (!pgraft_leader_gave_up(&model.state, s->term))
				commit(s, PGRAFT_ENTRY_EVENT);
			transfer(s, &model.servers[decision.node_id]);
			break;
		case PGRAFT_TRANSFER:
			transfer(s, &model.servers[decision.node_id]);
			break;
		case PGRAFT_FENCE:
			restart(s);
			break;
		default:
			break;
	}
}

/* A server that does not hear the leader sends no new report, but is still heard. */
static inline void
list_voters(Server *s, const PgraftPicture *picture, PgraftVoter *voters)
{
	EACH_SERVER(other)
	{
		PgraftVoter *voter = &voters[other->id - 1];

		if (talk(s, other) && other->process.report.term == s->term)
			s->process.reports[other->id] = other->process.report;
		voter->node_id = other->id;
		voter->reachable = reaches(other, s, PGRAFT_PORT_RAFT);
		voter->cut_off = pgraft_is_cut_off(picture, other->id, s->id);
		voter->report = s->process.reports[other->id];
	}
}

static inline void
role_tick(Server *s)
{
	static PgraftPicture picture;
	static PgraftVoter voters[MAX_SERVERS];
	const Process *own = &s->process;
	PgraftView view = {
		.self = s->id,
		.raft_known = true,
		.leader = own->leads,
		.barrier_applied = own->leads && own->majority_ms > own->led_ms,
		.current_term = s->term,
		.in_recovery = !own->promoted,
		.promoting_term = own->promoting_term,
		.frozen_term = own->report.term,
		.following_term = own->following_term,
		.leading_ms = model.now - own->led_ms,
		.fit = pgraft_history_fit(s->history, s->n_history, s->end, model.state.history, model.state.n_history),
		.n_voters = own->leads ? model.n : 0,
		.voters = voters,
		.state = &model.state,
		.picture = &picture,
	};

	if (own->leads)
	{
		draw_picture(s, &picture);
		list_voters(s, &picture, voters);
	}
	if (own->leads && primary_of(s) == s)
	{
		write_wal(s);
		watch_confirmations(s, &view);
	}
	if (own->leads || !s->voter_only)
		act(s, &view, pgraft_decide(&view));
}

/* Ticks grow longer while nothing happens, but end when a server starts. */
static inline void
tick(void)
{
	const int64_t first = between(0, model.n - 1);
	const int64_t quiet = model.now - model.changed_ms;
	int64_t next = model.now + later(TICK_MS, quiet / 2);

	EACH_SERVER(s)
	{
		if (s->started_ms > model.now && s->started_ms <= next)
			next = model.changed_ms = s->started_ms;
	}
	model.now = next;
	for (int i = 0; i < model.n; i++)
	{
		Server *s = &model.servers[1 + (first + i) % model.n];

		if (!is_up(s))
			continue;
		raft_tick(s);
		if (s->voter_only)
			rejoin_tick(s);
		if (is_up(s))
			role_tick(s);
	}
}

/* A healthy cluster under load, at the moment when the links break. */
static inline void
begin(const Pattern *pattern, int32_t first_primary, uint64_t seed)
{
	const PgraftPromotion promotion = history_entry(1, first_primary, 2, 1, 100);
	Server *primary = &model.servers[first_primary];

	model.pattern = *pattern;
	model.n = pattern->n;
	model.seed = seed;
	model.now = model.changed_ms = acknowledged_ms = 0;
	acknowledged = (PgraftPosition){1, 1000};
	pgraft_state_init(&model.state);
	CHECK(apply_intent(&model.state, 1, first_primary) && apply_record(&model.state, &promotion, 1));
	EACH_SERVER(s)
	{
		*s = (Server){.id = (int32_t) (s - model.servers), .stopped_ms = LONG_AGO, .started_ms = LONG_AGO, .term = 1};
		s->log = UINT64_C(1) << 32;
		s->end = s == primary ? 1010 : (uint64_t) between(1000, 1009);
		adopt_history(s);
		s->process = (Process){.leader = first_primary, .report = report_of(s), .following_term = 1};
	}
	primary->process.leads = primary->process.promoted = true;
	primary->process.promoting_term = 1;
	primary->process.led_ms = LONG_AGO;
	EACH_SERVER(s)
	{
		primary->process.flushed[s->id] = 1000;
		primary->process.reports[s->id] = s->process.report;
	}
	primary->process.confirmed = 1000;
}

#endif
