/*
 * suspicion.c
 *	  See suspicion.h.
 */
#include "core/suspicion.h"

#include <string.h>

#define MIN_PROBE_TIMEOUT_MS 100

/* A candidate first waits for the election timeout divided by this. */
#define CANDIDACY_PARTS 4

/* A series of this many timeouts has had the short elections, and one of full length. */
#define TIMEOUTS_IN_A_SERIES 3

/* A candidate syncs its term and its vote, and then each voter does, which may first be busy with another candidate. */
#define SYNCS_IN_AN_ELECTION 6

/* A message that arrives sooner may already have been in flight. */
#define IN_FLIGHT_MS 20

/* A verdict expires after this time, by which every available voter has voted. */
#define VERDICT_LIFETIME_MS 3000

/*
 * The first voter campaigns immediately and retries until it succeeds: each other voter agrees as soon as it has
 * declared the leader dead itself.  Two simultaneous candidates could split the vote and lose a full election timeout.
 * So the others campaign only if the first one fails, and allow time for the fsyncs of votes.
 */
#define IMMEDIATE_MS		 2
#define FIRST_VOTER_RETRY_MS 5
#define OTHER_VOTER_RETRY_MS 100

static bool
suspicion_is_of(const PgraftSuspicion *s, int32_t leader, uint64_t term)
{
	return s->leader != 0 && s->leader == leader && s->term == term;
}

static void
suspicion_forget(PgraftSuspicion *s)
{
	memset(s, 0, sizeof *s);
}

unsigned
pgraft_probe_timeout_ms(unsigned heartbeat_interval_ms)
{
	return 2 * heartbeat_interval_ms > MIN_PROBE_TIMEOUT_MS ? 2 * heartbeat_interval_ms : MIN_PROBE_TIMEOUT_MS;
}

PgraftVerdict
pgraft_suspicion_raise(PgraftSuspicion *s, int32_t leader, uint64_t term, int64_t now_ms)
{
	if (suspicion_is_of(s, leader, term) && s->judged_ms != 0)
		return PGRAFT_UNDECIDED;
	*s = (PgraftSuspicion){.leader = leader, .term = term, .since_ms = now_ms};
	return PGRAFT_PROBE;
}

PgraftVerdict
pgraft_suspicion_raise_by_stream(PgraftSuspicion *s, int32_t leader, uint64_t term, int64_t now_ms)
{
	if (suspicion_is_of(s, leader, term))
		return PGRAFT_UNDECIDED;
	*s = (PgraftSuspicion){.leader = leader, .term = term, .since_ms = now_ms, .by_stream = true};
	return PGRAFT_PROBE;
}

/* During a probe the leader must also accept the connection, because a dead leader's message may be read late. */
PgraftVerdict
pgraft_suspicion_hear(PgraftSuspicion *s, int32_t from, uint64_t term, int64_t now_ms)
{
	if (!suspicion_is_of(s, from, term) || now_ms - s->since_ms < IN_FLIGHT_MS)
		return PGRAFT_UNDECIDED;
	s->heard = true;
	if (s->judged_ms == 0 && !s->accepted)
		return PGRAFT_UNDECIDED;
	suspicion_forget(s);
	return PGRAFT_ALIVE;
}

static PgraftVerdict
declare_dead(PgraftSuspicion *s, int64_t now_ms)
{
	s->judged_ms = now_ms;
	return PGRAFT_DEAD;
}

/* A dying postmaster still accepts connections, and then resets them. */
static PgraftVerdict
postmaster_probed(PgraftSuspicion *s, PgraftProbeResult result, int64_t now_ms)
{
	if (result == PGRAFT_PROBE_ACCEPTED)
		return PGRAFT_UNDECIDED;
	if (result == PGRAFT_PROBE_RESET && now_ms - s->since_ms < MIN_PROBE_TIMEOUT_MS)
		return PGRAFT_PROBE;
	suspicion_forget(s);
	return PGRAFT_UNFOUNDED;
}

PgraftVerdict
pgraft_suspicion_probed(PgraftSuspicion *s, PgraftProbeResult result, int64_t now_ms)
{
	if (s->leader == 0 || s->judged_ms != 0)
		return PGRAFT_UNDECIDED;
	if (s->by_stream && result != PGRAFT_PROBE_REFUSED)
		return postmaster_probed(s, result, now_ms);
	s->accepted = result == PGRAFT_PROBE_ACCEPTED;
	if (result == PGRAFT_PROBE_RESET)
		return PGRAFT_PROBE;
	if (result == PGRAFT_PROBE_REFUSED || (result != PGRAFT_PROBE_ACCEPTED && !s->heard))
		return declare_dead(s, now_ms);
	if (!s->heard)
		return PGRAFT_UNDECIDED;
	suspicion_forget(s);
	return PGRAFT_ALIVE;
}

bool
pgraft_suspicion_over(PgraftSuspicion *s, uint64_t term, int64_t now_ms)
{
	if (s->leader == 0)
		return false;
	if (s->term == term && (s->judged_ms == 0 || now_ms - s->judged_ms < VERDICT_LIFETIME_MS))
		return false;
	suspicion_forget(s);
	return true;
}

unsigned
pgraft_suspicion_timeout(const PgraftSuspicion *s, int rank, bool candidate, int64_t now_ms)
{
	if (s->judged_ms == 0)
		return 0;
	if (candidate)
		return rank == 0 ? FIRST_VOTER_RETRY_MS : OTHER_VOTER_RETRY_MS;
	return now_ms - s->judged_ms < (int64_t) rank * PGRAFT_ELECTION_STAGGER_MS ? 0 : IMMEDIATE_MS;
}

void
pgraft_silence_hear(PgraftSilence *silence, int32_t from, uint64_t term, int64_t now_ms)
{
	if (silence->leader == from && silence->term == term && now_ms - silence->heard_ms > silence->longest_ms)
		silence->longest_ms = now_ms - silence->heard_ms;
	silence->leader = from;
	silence->term = term;
	silence->heard_ms = now_ms;
	silence->suspected = false;
}

PgraftVerdict
pgraft_suspicion_raise_by_silence(PgraftSuspicion *s, PgraftSilence *silence, int32_t leader, uint64_t term,
								  unsigned lease_ms, int64_t now_ms)
{
	if (silence->leader != leader || silence->term != term || silence->suspected ||
		now_ms - silence->heard_ms < (int64_t) lease_ms || suspicion_is_of(s, leader, term))
		return PGRAFT_UNDECIDED;
	silence->suspected = true;
	*s = (PgraftSuspicion){.leader = leader, .term = term, .since_ms = now_ms, .by_silence = true};
	return PGRAFT_PROBE;
}

void
pgraft_candidacy_tick(PgraftCandidacy *candidacy, bool campaigning, int64_t now_ms)
{
	if (!campaigning)
		candidacy->since_ms = 0;
	else if (candidacy->since_ms == 0)
		candidacy->since_ms = now_ms;
}

unsigned
pgraft_candidacy_timeout(const PgraftCandidacy *candidacy, unsigned election_timeout_ms, int64_t now_ms)
{
	if (candidacy->has_failed || candidacy->since_ms == 0 ||
		now_ms - candidacy->since_ms >= (int64_t) election_timeout_ms)
		return election_timeout_ms;
	return election_timeout_ms / CANDIDACY_PARTS;
}

bool
pgraft_candidacy_ends_series(PgraftCandidacy *candidacy, bool is_candidate, unsigned time_to_elect_ms, int64_t now_ms)
{
	const bool ends = is_candidate && candidacy->since_ms != 0 &&
					  now_ms - candidacy->since_ms >= (int64_t) TIMEOUTS_IN_A_SERIES * time_to_elect_ms;

	candidacy->has_failed = is_candidate && (candidacy->has_failed || ends);
	return ends;
}

unsigned
pgraft_time_to_elect(unsigned timeout_ms, unsigned sync_ms)
{
	return timeout_ms > SYNCS_IN_AN_ELECTION * sync_ms ? timeout_ms : SYNCS_IN_AN_ELECTION * sync_ms;
}
