/*
 * suspicion.h
 *	  A follower's failure detector for the leader, and the timing of elections.  The caller has the sockets and clock.
 *
 * A closed peer connection proves nothing.  It only makes the follower probe whether the leader's process still listens
 * (net/peers/detection.c), and the probe decides.  Messages from before the close do not count, nor do those just after
 * it: they may have been in flight when the leader died.
 *
 * A dying server's WAL stream closes about 30 ms earlier, because the kernel tears down libraft's asynchronous writes
 * before it closes the peer connections.  So a closed stream starts a probe too, but then the leader counts as dead
 * only if its postmaster is gone.
 *
 * A machine that is cut off closes nothing.  So silence starts a probe too, once it has outlasted the leader's lease.  A
 * leader that is only slow passes that probe, because its kernel accepts, and keeps the whole random timeout.
 *
 * Only a message that requires being the leader of that term is a sign of life.  A restarted process also responds, but
 * no longer leads.
 */
#ifndef PGRAFT_SUSPICION_H
#define PGRAFT_SUSPICION_H

#include <stdbool.h>
#include <stdint.h>

/* The leader counts as dead if a probe gets no reply for this long.  A live leader sends a heartbeat meanwhile. */
extern unsigned pgraft_probe_timeout_ms(unsigned heartbeat_interval_ms);

/* The delay before probing again after a connection reset. */
#define PGRAFT_PROBE_RETRY_MS 2

/* The delay between one voter's campaign and the next voter's. */
#define PGRAFT_ELECTION_STAGGER_MS 100

typedef enum PgraftProbeResult
{
	PGRAFT_PROBE_REFUSED = 0, /* no process listens on the port */
	PGRAFT_PROBE_TIMED_OUT,	  /* neither accepted nor refused in pgraft_probe_timeout_ms() */
	PGRAFT_PROBE_UNREACHABLE,
	PGRAFT_PROBE_RESET,	  /* reset during or after connecting */
	PGRAFT_PROBE_ACCEPTED /* the kernel accepted: a process listens, but may be stalled */
} PgraftProbeResult;

typedef enum PgraftVerdict
{
	PGRAFT_UNDECIDED = 0,
	PGRAFT_PROBE,	 /* probe now, or after PGRAFT_PROBE_RETRY_MS */
	PGRAFT_DEAD,	 /* treat the leader as dead from now on */
	PGRAFT_ALIVE,	 /* the suspicion is over */
	PGRAFT_UNFOUNDED /* the suspicion is over, without evidence either way */
} PgraftVerdict;

typedef struct PgraftSuspicion
{
	int32_t leader; /* 0: no suspicion */
	uint64_t term;
	int64_t since_ms;
	bool by_stream;	   /* probe the postmaster instead of the consensus worker */
	bool by_silence;   /* no connection has closed */
	bool accepted;	   /* the last probe was accepted */
	bool heard;		   /* the leader sent a message after since_ms */
	int64_t judged_ms; /* when the leader was declared dead; 0: it was not */
} PgraftSuspicion;

/* Call when a peer connection with the leader of term closes. */
extern PgraftVerdict pgraft_suspicion_raise(PgraftSuspicion *s, int32_t leader, uint64_t term, int64_t now_ms);

/* Call when the WAL stream from the leader of term closes. */
extern PgraftVerdict pgraft_suspicion_raise_by_stream(PgraftSuspicion *s, int32_t leader, uint64_t term,
													  int64_t now_ms);

/* Call on a message from the leader of term. */
extern PgraftVerdict pgraft_suspicion_hear(PgraftSuspicion *s, int32_t from, uint64_t term, int64_t now_ms);

/* Call with the result of a probe. */
extern PgraftVerdict pgraft_suspicion_probed(PgraftSuspicion *s, PgraftProbeResult result, int64_t now_ms);

/* Clears the suspicion and returns true if the term has changed or the verdict has expired. */
extern bool pgraft_suspicion_over(PgraftSuspicion *s, uint64_t term, int64_t now_ms);

/*
 * Returns the election timeout after the leader was declared dead, or 0 for the usual one.  rank is the number of
 * possibly surviving voters that campaign before this one.
 */
extern unsigned pgraft_suspicion_timeout(const PgraftSuspicion *s, int rank, bool candidate, int64_t now_ms);

/* The longest gap between two messages of one leader.  The silence of a dead leader does not count. */
typedef struct PgraftSilence
{
	int32_t leader;
	uint64_t term;
	int64_t heard_ms;
	int64_t longest_ms;
	bool suspected; /* since heard_ms */
} PgraftSilence;

extern void pgraft_silence_hear(PgraftSilence *silence, int32_t from, uint64_t term, int64_t now_ms);

/* Call regularly while following the leader of term.  Raises one suspicion for a silence that has lasted lease_ms. */
extern PgraftVerdict pgraft_suspicion_raise_by_silence(PgraftSuspicion *s, PgraftSilence *silence, int32_t leader,
													   uint64_t term, unsigned lease_ms, int64_t now_ms);

/*
 * Decides how long a candidate waits before it campaigns again.
 *
 * Two servers that time out together grant each other the pre-vote and then vote for themselves, so neither wins.  They
 * need not wait as long as for a slow leader: a randomized fraction of the election timeout breaks the tie.  But votes
 * need fsyncs, and on a slow disk short timeouts would keep raising the term before any vote arrives.  So a candidate
 * returns to full timeouts once the short ones have failed for one election timeout.
 */
typedef struct PgraftCandidacy
{
	int64_t since_ms; /* start of the current series of elections; 0: not campaigning */
	bool has_failed;  /* an earlier series of this candidacy has had the short elections */
} PgraftCandidacy;

/* campaigning: the server is requesting votes, not pre-votes. */
extern void pgraft_candidacy_tick(PgraftCandidacy *candidacy, bool campaigning, int64_t now_ms);

/* Returns the election timeout.  libraft waits for a random time between one and two of them. */
extern unsigned pgraft_candidacy_timeout(const PgraftCandidacy *candidacy, unsigned election_timeout_ms,
										 int64_t now_ms);

/*
 * True if the series has lasted so long that the candidate needs a new pre-vote.  Its next series then has no short
 * elections: a voter with a slow disk would still be storing those when that series ends too.
 */
extern bool pgraft_candidacy_ends_series(PgraftCandidacy *candidacy, bool is_candidate, unsigned time_to_elect_ms,
										 int64_t now_ms);

/* Returns timeout_ms, or more if an election needs that on disks whose syncs take sync_ms. */
extern unsigned pgraft_time_to_elect(unsigned timeout_ms, unsigned sync_ms);

#endif
