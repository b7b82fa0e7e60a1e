/*
 * links_network.h
 *	  A model of servers with broken links: their Raft elections, and the picture that each of them has.
 *
 * A link is broken by who dials.  A server sends Raft messages only on connections that it has dialled.
 */
#ifndef LINKS_NETWORK_H
#define LINKS_NETWORK_H

#include "core/policy.h"

#include "fixtures.h"

#define MAX_SERVERS 5
#define MAX_HISTORY 64
#define ELECTION_MS 1000

/* As in core/reach_rows.c. */
#define FAILING_MS 2000
#define RECENT_MS  4000
#define APART_MS   5000

/* The time of the break is 0. */
#define LONG_AGO (-1000000)

#define EACH_SERVER(s) for (Server *s = &model.servers[1]; s <= &model.servers[model.n]; s++)

typedef struct Pattern
{
	int n;
	bool broken[PGRAFT_N_PORTS][MAX_SERVERS + 1][MAX_SERVERS + 1]; /* by port, who dials, and whom */
} Pattern;

/* What a restart loses. */
typedef struct Process
{
	bool leads;
	int64_t led_ms;		 /* when it was elected */
	int64_t majority_ms; /* leader: when it last heard a majority */
	int32_t leader;		 /* whose heartbeats it gets; 0: none */
	int64_t election_ms; /* when it stands, unless it hears a leader */
	uint64_t freezing_term;
	int64_t frozen_ms; /* when that freeze ends */
	PgraftReport report;
	uint64_t following_term;
	uint64_t promoting_term;
	bool promoted;
	PgraftReport reports[MAX_SERVERS + 1]; /* leader: the last of each server */
	uint64_t flushed[MAX_SERVERS + 1];	   /* primary: by standby */
	uint64_t confirmed;
	int64_t confirmed_ms;
	int32_t granted;
	int64_t granted_ms;
} Process;

typedef struct Server
{
	int32_t id;
	int64_t stopped_ms;
	int64_t started_ms; /* it is down until then */
	Process process;
	uint64_t term;
	uint64_t log; /* its last Raft entry, as a number that orders logs as elections do */
	int n_history;
	PgraftPromotion history[MAX_HISTORY];
	uint64_t end;
	bool voter_only;   /* PostgreSQL is stopped for a rejoin */
	int64_t rejoin_ms; /* when that ends */
	uint64_t source;   /* the term of the primary from which it copies; 0: none yet */
	bool incomplete;
	PgraftReport former; /* its last known position */
} Server;

static struct
{
	Pattern pattern;
	int n;
	uint64_t seed;
	int64_t now;
	int64_t changed_ms; /* when a server last did anything but write or stream WAL */
	bool without_rows;	/* as versions that have no picture */
	Server servers[MAX_SERVERS + 1];
	PgraftState state; /* committed */
} model;

static inline int64_t
between(int64_t least, int64_t most)
{
	return least + (int64_t) ((next_random(&model.seed) >> 20) % (uint64_t) (most - least + 1));
}

static inline int64_t
later(int64_t a, int64_t b)
{
	return a > b ? a : b;
}

static inline bool
is_up(const Server *s)
{
	return model.now >= s->started_ms;
}

static inline bool
reaches(const Server *from, const Server *to, PgraftPort port)
{
	return is_up(from) && is_up(to) && !model.pattern.broken[port][from->id][to->id] &&
		   (port == PGRAFT_PORT_RAFT || !to->voter_only);
}

static inline bool
talk(const Server *a, const Server *b)
{
	return reaches(a, b, PGRAFT_PORT_RAFT) && reaches(b, a, PGRAFT_PORT_RAFT);
}

static inline void
restart(Server *s)
{
	s->stopped_ms = model.changed_ms = model.now;
	s->started_ms = model.now + between(300, 2500);
	s->process = (Process){.election_ms = s->started_ms + between(ELECTION_MS, 2 * ELECTION_MS)};
}

/* ---- Raft ---- */

static inline void
step_down(Server *s)
{
	s->process.leads = false;
	s->process.leader = 0;
	s->process.election_ms = model.now + between(ELECTION_MS, 2 * ELECTION_MS);
	model.changed_ms = model.now;
}

static inline void
learn_term(Server *s, uint64_t term)
{
	if (term <= s->term)
		return;
	s->term = term;
	step_down(s);
}

/* A server that has a leader votes for no other, except in a transfer. */
static inline bool
listens(const Server *voter, const Server *candidate, bool transfer)
{
	return reaches(candidate, voter, PGRAFT_PORT_RAFT) && (transfer || voter->process.leader == 0);
}

static inline void
stand(Server *s, bool transfer)
{
	int votes = 0;

	s->process.election_ms = model.now + between(ELECTION_MS, 2 * ELECTION_MS);
	EACH_SERVER(voter)
	{
		if (talk(s, voter))
			learn_term(s, voter->term);
		votes += listens(voter, s, transfer) && talk(s, voter) && voter->log <= s->log;
	}

	/* A transfer has no pre-vote, so it ends the term even if it fails. */
	if (votes <= model.n / 2 && !transfer)
		return;
	learn_term(s, s->term + 1);
	EACH_SERVER(voter)
	{
		if (listens(voter, s, transfer))
			learn_term(voter, s->term);
	}
	if (votes <= model.n / 2)
		return;
	s->process.leads = true;
	s->process.leader = s->id;
	s->process.led_ms = s->process.majority_ms = model.now;
	s->log = s->term << 32;
}

/* Returns whether a majority has its log. */
static inline bool
send_heartbeats(Server *leader)
{
	int heard = 0;

	EACH_SERVER(s)
	{
		if (talk(leader, s))
			learn_term(leader, s->term);
		if (!leader->process.leads)
			return false;
		if (!reaches(leader, s, PGRAFT_PORT_RAFT) || s->term > leader->term)
			continue;
		learn_term(s, leader->term);
		s->process.leader = leader->id;
		s->log = leader->log;
		heard += talk(leader, s);
	}
	return heard > model.n / 2;
}

static inline void
raft_tick(Server *s)
{
	const Server *leader = &model.servers[s->process.leader];

	if (s->process.leads && send_heartbeats(s))
		s->process.majority_ms = model.now;
	else if (s->process.leads && model.now - s->process.majority_ms >= ELECTION_MS)
		step_down(s);
	else if (s->process.leader != 0 && !(leader->process.leads && reaches(leader, s, PGRAFT_PORT_RAFT)))
		step_down(s);
	else if (s->process.leader == 0 && model.now >= s->process.election_ms)
		stand(s, false);
}

/* ---- the picture ---- */

/* Rows travel over every Raft connection.  That of a stopped server stays for a while, if it came before. */
static inline PgraftNodeSet
known_rows(const Server *s)
{
	PgraftNodeSet relayed = PGRAFT_NODE(s->id);
	PgraftNodeSet known = relayed;

	for (int hops = 1; hops < model.n; hops++)
		EACH_SERVER(from)
		{
			const bool recent = model.now - from->stopped_ms < RECENT_MS && s->started_ms < from->stopped_ms;

			EACH_SERVER(to)
			{
				if ((relayed & PGRAFT_NODE(to->id)) == 0 ||
					(model.pattern.broken[PGRAFT_PORT_RAFT][from->id][to->id] && model.now >= RECENT_MS))
					continue;
				if (is_up(from))
					relayed |= PGRAFT_NODE(from->id);
				if (is_up(from) || recent)
					known |= PGRAFT_NODE(from->id);
			}
		}
	return known;
}

/* A failure shows late, and later still between two servers that run.  A restart begins both waits again. */
static inline PgraftReach
seen_by(const Server *s, const Server *from, const Server *to, PgraftPort port, bool has_row_of_target)
{
	const bool broken = model.pattern.broken[port][from->id][to->id];
	const int64_t began = broken ? 0 : to->stopped_ms;
	const int64_t since = is_up(from) ? from->started_ms : LONG_AGO;
	const int64_t shown = later(began, since) + FAILING_MS;

	if (port == PGRAFT_PORT_POSTGRES && (!has_row_of_target || to->voter_only))
		return PGRAFT_REACH_UNKNOWN;
	if (!broken && is_up(to))
		return PGRAFT_REACH_YES;
	if (model.now < shown)
		return since < began ? PGRAFT_REACH_YES : PGRAFT_REACH_UNKNOWN;
	if (!has_row_of_target)
		return PGRAFT_REACH_NO;
	return model.now < later(shown, later(s->started_ms, is_up(to) ? to->started_ms : LONG_AGO)) + APART_MS
			   ? PGRAFT_REACH_UNKNOWN
			   : PGRAFT_REACH_NO;
}

static inline void
draw_picture(const Server *s, PgraftPicture *picture)
{
	const PgraftNodeSet known = model.without_rows ? 0 : known_rows(s);

	memset(picture, 0, sizeof *picture);
	EACH_SERVER(from)
	{
		PgraftReachRow *row = &picture->rows[from->id];

		if ((known & PGRAFT_NODE(from->id)) == 0)
			continue;
		row->known = true;
		row->voter_only = from->voter_only;
		for (PgraftPort port = 0; port < PGRAFT_N_PORTS; port++)
			EACH_SERVER(to)
			{
				row->reaches[port][to->id] = (uint8_t) seen_by(s, from, to, port, (known & PGRAFT_NODE(to->id)) != 0);
			}
	}
}

#endif
