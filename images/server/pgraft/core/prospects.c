/*
 * prospects.c
 *	  See prospects.h.
 */
#include "core/prospects.h"

/* The servers with which a voter certainly or possibly has a link.  Each includes the voter. */
typedef struct Links
{
	PgraftNodeSet talks;
	PgraftNodeSet may_talk;
	PgraftNodeSet followers;
	PgraftNodeSet may_follow;
	PgraftNodeSet mutual; /* each could follow the other */
} Links;

/*
 * A report is valid for its whole term, so only a stream shows that incomplete data has been completed.  A server that
 * waits for a rejoin from a primary that it cannot reach keeps its data, which may fit the next primary as it is.
 */
bool
pgraft_seems_sound(const PgraftView *view, const PgraftVoter *voter)
{
	const PgraftReachRow *row = &view->picture->rows[voter->node_id];
	const PgraftReport *report = &voter->report;

	if (row->hung || row->voter_only)
		return false;
	if (report->term != view->current_term)
		return true;
	return !report->low_on_disk && (!report->incomplete || view->confirmations.streamed[voter->node_id]) &&
		   (!report->wants_rejoin || (voter->cut_off && !report->incomplete));
}

static Links
links_of(const PgraftView *view, int32_t node_id)
{
	Links links = {0};

	for (int i = 0; i < view->n_voters; i++)
	{
		const int32_t other = view->voters[i].node_id;
		const PgraftReach talks = pgraft_reach_talks(view->picture, other, node_id);
		const PgraftReach follows = pgraft_reach_follows(view->picture, other, node_id);

		/* A server that can dial nobody has no row, but a primary has led for long enough to miss it. */
		if (node_id == view->self && !view->in_recovery && !view->voters[i].reachable)
			continue;
		if (view->picture->rows[other].hung || talks == PGRAFT_REACH_NO)
			continue;
		links.may_talk |= PGRAFT_NODE(other);
		if (talks == PGRAFT_REACH_YES)
			links.talks |= PGRAFT_NODE(other);
		if (follows != PGRAFT_REACH_NO)
			links.may_follow |= PGRAFT_NODE(other);
		if (follows != PGRAFT_REACH_YES)
			continue;
		links.followers |= PGRAFT_NODE(other);
		if (pgraft_reach_follows(view->picture, node_id, other) == PGRAFT_REACH_YES)
			links.mutual |= PGRAFT_NODE(other);
	}
	return links;
}

static bool
is_majority(const PgraftView *view, unsigned servers)
{
	return __builtin_popcount(servers) > view->n_voters / 2;
}

static bool
is_connected(const Links *links, unsigned servers)
{
	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
		if ((servers & PGRAFT_NODE(id)) != 0 && (servers & links[id].mutual) != servers)
			return false;
	return true;
}

/* The members of all connected majorities among `servers`.  Nine voters have 511 subsets. */
static unsigned
connected_majorities(const PgraftView *view, const Links *links, unsigned servers)
{
	unsigned members = 0;

	for (unsigned subset = servers; subset != 0 && members != servers; subset = (subset - 1) & servers)
		if (is_majority(view, subset) && is_connected(links, subset))
			members |= subset;
	return members;
}

PgraftProspects
pgraft_prospects(const PgraftView *view, int32_t leaving)
{
	const unsigned staying = ~(unsigned) PGRAFT_NODE(leaving);
	PgraftProspects prospects = {0};
	Links links[PGRAFT_MAX_NODES + 1] = {0};
	unsigned sound = 0;
	unsigned connected;

	for (int i = 0; i < view->n_voters; i++)
	{
		const int32_t id = view->voters[i].node_id;

		links[id] = links_of(view, id);
		if (pgraft_seems_sound(view, &view->voters[i]))
			sound |= PGRAFT_NODE(id);
	}
	connected = connected_majorities(view, links, sound & staying);
	for (int i = 0; i < view->n_voters; i++)
	{
		const int32_t id = view->voters[i].node_id;
		const Links *own = &links[id];

		if (view->picture->rows[id].hung || !is_majority(view, own->may_talk & staying))
			prospects.of[id] = PGRAFT_PROSPECT_NO_PROMOTION;
		else if (!is_majority(view, own->may_follow))
			prospects.of[id] = PGRAFT_PROSPECT_NO_COMMIT;
		else if ((connected & PGRAFT_NODE(id)) != 0)
			prospects.of[id] = PGRAFT_PROSPECT_CONNECTED;
		else if (is_majority(view, own->talks & sound & staying) && is_majority(view, own->followers & sound))
			prospects.of[id] = PGRAFT_PROSPECT_COMMITS;
		else
			prospects.of[id] = PGRAFT_PROSPECT_UNKNOWN;
	}
	return prospects;
}
