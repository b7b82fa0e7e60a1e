/*
 * peer_past.c
 *	  The formats of the peer messages that keep a past state from counting.  See peer_message.h.
 *
 *	 LINEAGE		u8 n, n times string group_id
 *	 RECALL, MARK	string group_id, a mark (marks.c)
 */
#include "core/peer_parts.h"

#include "core/cluster_spec.h"

static bool
is_group_id(const char *text)
{
	return bounded_length(text, PGRAFT_GROUP_SIZE) < PGRAFT_GROUP_SIZE && pgraft_incarnation_valid(text);
}

bool
pgraft_peer_past_in_range(const PgraftPeerMessage *message)
{
	const PgraftLineage *lineage = &message->u.lineage;

	if (message->type != PGRAFT_PEER_LINEAGE)
		return is_group_id(message->u.marked.group_id);
	if (lineage->n < 1 || lineage->n > PGRAFT_LINEAGE_GROUPS)
		return false;
	for (int i = 0; i < lineage->n; i++)
		if (!is_group_id(lineage->groups[i]))
			return false;
	return true;
}

void
pgraft_put_peer_past(ByteWriter *w, const PgraftPeerMessage *message)
{
	const PgraftLineage *lineage = &message->u.lineage;

	if (message->type != PGRAFT_PEER_LINEAGE)
	{
		put_string(w, message->u.marked.group_id, PGRAFT_GROUP_SIZE);
		pgraft_put_mark(w, &message->u.marked.mark);
		return;
	}
	put_u8(w, (uint8_t) lineage->n);
	for (int i = 0; i < lineage->n; i++)
		put_string(w, lineage->groups[i], PGRAFT_GROUP_SIZE);
}

void
pgraft_get_peer_past(ByteReader *r, PgraftPeerMessage *message)
{
	PgraftLineage *lineage = &message->u.lineage;

	if (message->type != PGRAFT_PEER_LINEAGE)
	{
		get_string(r, message->u.marked.group_id, PGRAFT_GROUP_SIZE);
		pgraft_get_mark(r, &message->u.marked.mark);
		return;
	}
	lineage->n = get_u8(r);
	if (lineage->n > PGRAFT_LINEAGE_GROUPS)
		r->failed = true;
	for (int i = 0; i < lineage->n && !r->failed; i++)
		get_string(r, lineage->groups[i], PGRAFT_GROUP_SIZE);
}
