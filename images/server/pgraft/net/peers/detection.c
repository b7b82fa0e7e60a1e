/*
 * detection.c
 *	  See detection.h.
 *
 * Until the first promotion record only the voter with the lowest id may campaign, so that it becomes the first primary.
 * It has no rival then and uses a short timeout.
 */
#include "net/peers/detection.h"

#include "core/policy.h"
#include "net/clock.h"
#include "net/config.h"
#include "net/peers/absence.h"
#include "net/peers/peers.h"
#include "net/peers/probe.h"
#include "net/raft/group.h"
#include "net/raft/log.h"
#include "net/raft/mark_file.h"
#include "net/raft/raft_node.h"

#define FIRST_ELECTION_TIMEOUT_MS 100
#define NEVER_MS				  (24u * 3600 * 1000)

static uv_loop_t *loop;
static PgraftSuspicion suspicion;
static PgraftSilence silence;
static PgraftCandidacy candidacy;
static uv_timer_t timer; /* for the probe's deadline, the next probe, or the campaign */
static bool ended;
static unsigned timeout_in_use_ms; /* libraft's current election timeout */

static void start_probe(void);

PgraftSuspicion *
pgraft_detection_suspicion(void)
{
	return &suspicion;
}

/* ---- election timeout ---- */

/* How many connected voters campaign before this server, not counting the suspected leader. */
static int
rank(void)
{
	const struct raft_configuration *configuration = pgraft_raft_configuration();
	const raft_id self = (raft_id) pgraft_config->self.node_id;
	int before = 0;

	for (unsigned i = 0; i < configuration->n; i++)
	{
		const struct raft_server *server = &configuration->servers[i];

		before += server->role == RAFT_VOTER && server->id != self &&
				  (server->id < self || pgraft_config->campaigns_last) && server->id != (raft_id) suspicion.leader &&
				  pgraft_peers_streams((int32_t) server->id).to != NULL;
	}
	return before;
}

/* After this time libraft gives up a transfer, and steps down if it lacks a majority. */
static unsigned
leader_timeout(void)
{
	if (raft_transferee(pgraft_raft()) != 0)
		return pgraft_time_to_elect(pgraft_config->election_timeout_ms, pgraft_mark_file_sync_ms());
	return pgraft_absence_is_awaited() ? NEVER_MS : pgraft_config->election_timeout_ms;
}

static unsigned
established_timeout(void)
{
	const int64_t now = pgraft_now_ms();
	const unsigned hurried = pgraft_suspicion_timeout(&suspicion, rank(), pgraft_raft_is_candidate(), now);
	unsigned usual = pgraft_candidacy_timeout(&candidacy, pgraft_config->election_timeout_ms, now);

	if (pgraft_raft_leads())
		return leader_timeout();

	/* This term has no leader yet. Its election must not be interrupted while the votes are being stored. */
	if (pgraft_raft_leader() == 0 && silence.term != pgraft_raft_term())
		usual = pgraft_time_to_elect(usual, pgraft_mark_file_sync_ms());
	return hurried != 0 && hurried < usual ? hurried : usual;
}

/* 0 if there is no voter. */
static int32_t
lowest_voter(void)
{
	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
		if (pgraft_raft_server(id) != NULL && pgraft_raft_server(id)->role == RAFT_VOTER)
			return id;
	return 0;
}

static unsigned
wanted_timeout(void)
{
	if (pgraft_group_is_joining())
		return NEVER_MS;
	if (pgraft_log_is_established())
		return established_timeout();
	if (!pgraft_may_campaign(pgraft_log_state(), pgraft_config->self.node_id, lowest_voter()))
		return NEVER_MS;

	/* Short only until the first election starts: votes need fsyncs, and a slow disk must not time it out. */
	return pgraft_raft_term() == 0 ? FIRST_ELECTION_TIMEOUT_MS : pgraft_config->election_timeout_ms;
}

void
pgraft_detection_set_timeout(void)
{
	unsigned wanted;

	pgraft_candidacy_tick(&candidacy, pgraft_raft_asks_for_votes(), pgraft_now_ms());
	wanted = wanted_timeout();
	if (wanted == timeout_in_use_ms)
		return;
	timeout_in_use_ms = wanted;
	raft_set_election_timeout(pgraft_raft(), wanted);
}

/* ---- is the leader dead? ---- */

static void
stop_probe(void)
{
	uv_timer_stop(&timer);
	pgraft_probe_end();
}

static void
log_dead(const char *why)
{
	pgraft_raft_counters()->leader_judged_dead++;
	if (suspicion.by_stream || suspicion.by_silence)
		pgraft_raft_counters()->leader_suspicions++;
	pgraft_logf("node %d, the leader, is taken for dead: %s (%d ms after its %s)", suspicion.leader, why,
				(int) (suspicion.judged_ms - suspicion.since_ms),
				suspicion.by_stream	   ? "WAL stream ended"
				: suspicion.by_silence ? "lease ended"
									   : "link was closed");
}

/* Ticks now instead of at the next regular tick, because the next voter campaigns shortly after. */
static void
campaign_due(uv_timer_t *unused)
{
	pgraft_detection_set_timeout();
	pgraft_raft_tick();
}

static void
schedule_campaign(void)
{
	uv_timer_start(&timer, campaign_due, (uint64_t) (rank() * PGRAFT_ELECTION_STAGGER_MS + 1), 0);
}

static void
log_alive(int32_t leader)
{
	pgraft_logf("node %d, the leader, lives", leader);
}

static void
probe_due(uv_timer_t *unused)
{
	start_probe();
}

static void
on_probe_result(PgraftProbeResult answer, const char *why)
{
	int32_t leader = suspicion.leader;
	PgraftVerdict verdict = pgraft_suspicion_probed(&suspicion, answer, pgraft_now_ms());

	/* Keep an accepted connection open: a reset is evidence too, because a live postmaster would not close it. */
	if (answer == PGRAFT_PROBE_ACCEPTED && verdict == PGRAFT_UNDECIDED)
	{
		if (!suspicion.by_stream)
			uv_timer_stop(&timer);
		return;
	}
	stop_probe();
	if (verdict == PGRAFT_PROBE)
		uv_timer_start(&timer, probe_due, PGRAFT_PROBE_RETRY_MS, 0);
	else if (verdict == PGRAFT_DEAD)
	{
		log_dead(why);
		pgraft_raft_unfollow();
		schedule_campaign();
	}
	else if (verdict == PGRAFT_ALIVE)
		log_alive(leader);
}

static void
probe_timed_out(uv_timer_t *unused)
{
	on_probe_result(PGRAFT_PROBE_TIMED_OUT, "no answer");
}

/* The consensus worker's address, or the postmaster's. */
static struct sockaddr_in
probe_address(void)
{
	const PgraftMember *member = pgraft_state_member(pgraft_log_state(), suspicion.leader);
	struct sockaddr_in address = pgraft_peers.to[suspicion.leader].reached;

	if (suspicion.by_stream && member != NULL)
		address.sin_port = htons(member->postgres_port);
	return address;
}

/* If the probe cannot start, the suspicion is dropped and the normal election timeout applies. */
static void
start_probe(void)
{
	struct sockaddr_in address = probe_address();

	stop_probe();
	if (pgraft_probe_begin(loop, &address, on_probe_result))
		uv_timer_start(&timer, probe_timed_out, pgraft_probe_timeout_ms(pgraft_config->heartbeat_interval_ms), 0);
	else
		suspicion = (PgraftSuspicion){0};
}

static void
suspect(int32_t leader)
{
	pgraft_logf("the link to the leader, node %d, was closed", leader);
	pgraft_raft_counters()->leader_suspicions++;
	if (pgraft_suspicion_raise(&suspicion, leader, pgraft_raft_term(), pgraft_now_ms()) == PGRAFT_PROBE)
		start_probe();
}

/* The leader to probe; 0 unless this server is a voting follower that has been connected to it. */
static int32_t
leader_to_probe(void)
{
	const struct raft_server *self = pgraft_raft_server(pgraft_config->self.node_id);
	int32_t leader = pgraft_raft_leader();

	if (ended || !pgraft_raft_follows() || self == NULL || self->role != RAFT_VOTER)
		return 0;
	return leader != 0 && pgraft_peers.to[leader].reached.sin_family != 0 ? leader : 0;
}

void
pgraft_detection_disconnected(int32_t node_id)
{
	if (node_id != 0 && leader_to_probe() == node_id)
		suspect(node_id);
}

void
pgraft_detection_stream_ended(void)
{
	int32_t leader = leader_to_probe();

	if (leader != 0 && pgraft_state_member(pgraft_log_state(), leader) != NULL &&
		pgraft_suspicion_raise_by_stream(&suspicion, leader, pgraft_raft_term(), pgraft_now_ms()) == PGRAFT_PROBE)
		start_probe();
}

void
pgraft_detection_heard(int32_t from, uint64_t term)
{
	int64_t now = pgraft_now_ms();

	if (term != pgraft_raft_term() || from == pgraft_config->self.node_id)
		return;
	pgraft_raft_note_led();
	pgraft_silence_hear(&silence, from, term, now);
	pgraft_raft_counters()->longest_leader_silence_ms = (uint64_t) silence.longest_ms;
	if (pgraft_suspicion_hear(&suspicion, from, term, now) != PGRAFT_ALIVE)
		return;
	stop_probe();
	log_alive(from);
}

static void
watch_silence(void)
{
	const int32_t leader = leader_to_probe();
	const unsigned lease_ms = pgraft_config->election_timeout_ms;

	if (leader == 0 || pgraft_suspicion_raise_by_silence(&suspicion, &silence, leader, pgraft_raft_term(), lease_ms,
														 pgraft_now_ms()) != PGRAFT_PROBE)
		return;
	pgraft_logf("the leader, node %d, has been silent for %u ms", leader, lease_ms);
	start_probe();
}

static void
end_failed_elections(void)
{
	const unsigned time_ms = pgraft_time_to_elect(pgraft_config->election_timeout_ms, pgraft_mark_file_sync_ms());

	if (pgraft_candidacy_ends_series(&candidacy, pgraft_raft_is_candidate(), time_ms, pgraft_now_ms()))
		pgraft_raft_return_to_pre_vote();
}

void
pgraft_detection_tick(void)
{
	end_failed_elections();
	if (pgraft_suspicion_over(&suspicion, pgraft_raft_term(), pgraft_now_ms()))
		stop_probe();
	watch_silence();
}

void
pgraft_detection_end(void)
{
	ended = true;
}

void
pgraft_detection_init(uv_loop_t *own_loop)
{
	loop = own_loop;
	uv_timer_init(loop, &timer);
}
