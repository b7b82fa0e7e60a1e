/*
 * hang_candidate.c
 *	  See hang_candidate.h.
 */
#include "postgres.h"

#include "core/candidate.h"
#include "server/hang_candidate.h"
#include "server/member_stream.h"
#include "server/settings.h"

/* Streams are admitted for one promotion, and this process ends with it. */
static PgraftConfirmations confirmations;

void
pgraft_hang_note_streams(const PgraftRaftStatus *raft, const PgraftState *state)
{
	for (int i = 0; i < raft->n_peers; i++)
	{
		const PgraftPeerStatus *peer = &raft->peers[i];
		bool *streamed = &confirmations.streamed[peer->node_id];
		char name[NAMEDATALEN];

		if (peer->report.wants_rejoin)
			*streamed = false;
		else if (!*streamed && pgraft_stream_name(state, peer->node_id, name, sizeof name))
			*streamed = !XLogRecPtrIsInvalid(pgraft_stream_flushed(name));
	}
}

int32_t
pgraft_hang_candidate(const PgraftRaftStatus *raft, const PgraftState *state, PgraftPart part)
{
	PgraftVoter voters[PGRAFT_MAX_NODES];
	PgraftView view = {
		.self = pgraft_node_id,
		.current_term = raft->term,
		.confirmations = confirmations,
		.voters = voters,
		.state = state,
		.picture = &raft->picture,
	};

	for (int i = 0; i < raft->n_peers; i++)
	{
		const PgraftPeerStatus *peer = &raft->peers[i];

		if (peer->voter)
			voters[view.n_voters++] = (PgraftVoter){
				.node_id = peer->node_id,
				.reachable = peer->reachable,
				.cut_off = pgraft_is_cut_off(&raft->picture, peer->node_id, pgraft_node_id),
				.report = peer->report,
			};
	}

	/* The entry point writes to the same log, so it would hang before the next start. */
	return pgraft_candidate_after_hang(&view, part != PGRAFT_PART_LOG);
}
