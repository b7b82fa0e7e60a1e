/*
 * recall.c
 *	  See recall.h.
 */
#include "net/peers/recall.h"

#include <stdio.h>

#include "net/config.h"
#include "net/peers/peers.h"
#include "net/raft/group.h"
#include "net/raft/mark_file.h"

static bool checked[PGRAFT_MAX_NODES + 1]; /* by node id */

/* NULL unless this server is in that group. */
static const PgraftMarks *
marks_in(const char *group_id)
{
	const PgraftMarks *marks = pgraft_mark_file_marks();

	return marks != NULL && strcmp(marks->group_id, group_id) == 0 ? marks : NULL;
}

static PgraftPeerMessage
mark_message(PgraftPeerMessageType type, const PgraftMarks *marks, PgraftMark mark)
{
	PgraftPeerMessage message = {.type = type, .u.marked.mark = mark};

	strcpy(message.u.marked.group_id, marks->group_id);
	return message;
}

bool
pgraft_recall_admits(int32_t node_id)
{
	const PgraftMarks *marks = pgraft_mark_file_marks();

	return marks == NULL || !pgraft_peer_id_valid(node_id) || marks->heard[node_id].count == 0 || checked[node_id];
}

void
pgraft_recall_doubt(int32_t node_id)
{
	if (pgraft_peer_id_valid(node_id))
		checked[node_id] = false;
}

void
pgraft_recall_ask(int32_t from, const PgraftPeerMessage *present)
{
	const char *group_id = present->u.presence.group_id;
	const PgraftMarks *marks = marks_in(group_id);
	PgraftPeerMessage recall;

	/* An older version, or a server that knows no group, has no marks to compare. */
	if (!pgraft_peer_reads(present->last_type, PGRAFT_PEER_RECALL) || group_id[0] == '\0')
		checked[from] = true;
	else if (marks != NULL)
	{
		recall = mark_message(PGRAFT_PEER_RECALL, marks, marks->heard[from]);
		pgraft_peers_reply(from, &recall);
	}
}

void
pgraft_recall_compare(int32_t from, const PgraftGroupMark *recalled)
{
	const PgraftMarks *marks = marks_in(recalled->group_id);
	PgraftPeerMessage answer;
	char why[160];

	if (marks == NULL)
		return;
	if (pgraft_marks_went_back(marks, pgraft_group_joined_at(), &recalled->mark))
	{
		snprintf(why, sizeof why, "its volume was put back from a snapshot or a copy: node %d has seen a later state",
				 from);
		pgraft_group_distrust(why);
	}
	answer = mark_message(PGRAFT_PEER_MARK, marks, pgraft_marks_newest(marks, pgraft_group_joined_at()));
	pgraft_peers_send(from, &answer);
}

void
pgraft_recall_marked(int32_t from, const PgraftGroupMark *marked)
{
	if (marks_in(marked->group_id) == NULL)
		return;
	checked[from] = true;
	if (marked->mark.count != 0)
		pgraft_mark_file_remember(from, &marked->mark);
}
