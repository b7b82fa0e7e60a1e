/*
 * leadership_log.c
 *	  See leadership_log.h.
 *
 * npm run bench -- timeline reads these lines (bench/timeline/steps.ts).
 */
#include "postgres.h"

#include "access/xlogdefs.h"

#include "server/event_queue.h"
#include "server/leadership_log.h"
#include "server/settings.h"

static bool announced;			/* this worker's start was noted */
static uint64 majority_lost_in; /* newest term in which this server led and lost its majority */

/* With pre-vote, a server first asks in the old term whether it could win, and only then starts a new term. */
static void
log_candidacy(const PgraftRaftStatus *before, const PgraftRaftStatus *now)
{
	if (now->role != PGRAFT_RAFT_CANDIDATE)
		return;
	if (now->term != before->term)
		ereport(LOG, errmsg("pgraft: this server stands for election, in term " UINT64_FORMAT, now->term));
	else if (before->role != PGRAFT_RAFT_CANDIDATE)
		ereport(LOG,
				errmsg("pgraft: this server asks the others for their pre-vote, in term " UINT64_FORMAT, now->term));
}

static void
log_vote(const PgraftRaftStatus *before, const PgraftRaftStatus *now)
{
	if (now->voted_for == 0 || now->voted_for == pgraft_node_id)
		return;
	if (now->voted_for != before->voted_for || now->term != before->term)
		ereport(LOG,
				errmsg("pgraft: this server votes for node %d, in term " UINT64_FORMAT, now->voted_for, now->term));
}

static void
log_leader(const PgraftRaftStatus *before, const PgraftRaftStatus *now)
{
	if (now->leader_id != 0 && (now->leader_id != before->leader_id || now->term != before->term))
		ereport(LOG, errmsg("pgraft: node %d leads, in term " UINT64_FORMAT, now->leader_id, now->term));
}

static bool
had_reported(const PgraftRaftStatus *before, const PgraftPeerStatus *peer)
{
	for (int i = 0; i < before->n_peers; i++)
		if (before->peers[i].node_id == peer->node_id)
			return before->peers[i].report.term == peer->report.term;
	return false;
}

/* Only the leader receives reports. */
static void
log_reports(const PgraftRaftStatus *before, const PgraftRaftStatus *now)
{
	for (int i = 0; i < now->n_peers; i++)
	{
		const PgraftPeerStatus *peer = &now->peers[i];

		if (peer->node_id != pgraft_node_id && peer->report.term != 0 && !had_reported(before, peer))
			ereport(LOG, errmsg("pgraft: node %d has reported for term " UINT64_FORMAT ", its WAL ends at %X/%X",
								peer->node_id, peer->report.term, LSN_FORMAT_ARGS(peer->report.end_lsn)));
	}
}

void
pgraft_log_leadership(const PgraftRaftStatus *before, const PgraftRaftStatus *now)
{
	/* The state that a starting worker loads from disk is not a change. */
	if (before->role == PGRAFT_RAFT_UNAVAILABLE || now->role == PGRAFT_RAFT_UNAVAILABLE)
		return;
	log_candidacy(before, now);
	log_vote(before, now);
	log_leader(before, now);
	log_reports(before, now);
}

static void
note_majority_lost(const PgraftRaftStatus *before)
{
	if (majority_lost_in == before->term)
		return;
	majority_lost_in = before->term;
	pgraft_note_event(PGRAFT_EVENT_MAJORITY_LOST, before->term, "no majority has answered this leader lately");
}

static void
note_stepped_down(const PgraftRaftStatus *now)
{
	char detail[PGRAFT_DETAIL_SIZE];

	if (now->leader_id == 0)
		strlcpy(detail, "no leader is known yet", sizeof detail);
	else
		snprintf(detail, sizeof detail, "node %d leads", now->leader_id);
	pgraft_note_event(PGRAFT_EVENT_STEPPED_DOWN, now->term, detail);
}

/* libraft deposes a leader without a majority within the same term, so both events may come in one change. */
void
pgraft_note_leadership(const PgraftRaftStatus *before, const PgraftRaftStatus *now)
{
	if (now->role == PGRAFT_RAFT_UNAVAILABLE)
		return;
	if (!announced)
		pgraft_note_event(PGRAFT_EVENT_WORKER_STARTED, now->term, "the consensus worker of this server");
	announced = true;
	if (before->role != PGRAFT_RAFT_LEADER)
		return;
	if (now->term == before->term && before->quorum && !now->quorum)
		note_majority_lost(before);
	if (now->role != PGRAFT_RAFT_LEADER)
		note_stepped_down(now);
}
