/*
 * health_network.c
 *	  The members' part of the picture (reach.h), as JSON and as metrics.  scripts/access/read-node.ts reads the JSON.
 */
#include "core/health_parts.h"

#include <inttypes.h>

#include "core/cluster_spec.h"

/* One direction between two members, on one port. */
typedef struct Link
{
	const PgraftHealthMember *from;
	const PgraftHealthMember *to;
	PgraftPort port;
} Link;

typedef bool (*LinkTest)(const PgraftPicture *picture, int32_t from, int32_t to, PgraftPort port);

#define MAX_LINKS (PGRAFT_MAX_NODES * PGRAFT_MAX_NODES * PGRAFT_N_PORTS)

static const char *const port_names[PGRAFT_N_PORTS] = {"raft", "postgres"};

/* A server that is down says nothing about the links to it. */
static bool
is_unchecked(const PgraftPicture *picture, int32_t from, int32_t to, PgraftPort port)
{
	return pgraft_reach(picture, from, to, port) != PGRAFT_REACH_YES && !pgraft_reach_apart(picture, from, to, port);
}

static bool
is_checked(const PgraftPicture *picture, int32_t from, int32_t to, PgraftPort port)
{
	return from != to && !is_unchecked(picture, from, to, port);
}

static int
find_links(const PgraftHealth *health, LinkTest test, Link *links)
{
	const PgraftHealthMember *const end = health->members + health->n_members;
	int n = 0;

	for (const PgraftHealthMember *from = health->members; from < end; from++)
		for (const PgraftHealthMember *to = health->members; to < end; to++)
			for (PgraftPort port = 0; port < PGRAFT_N_PORTS; port++)
				if (test(&health->picture, from->node_id, to->node_id, port))
					links[n++] = (Link){.from = from, .to = to, .port = port};
	return n;
}

/* The number is left out while the log has no entry of that member. */
static void
write_port_number(PgraftText *text, const PgraftHealth *health, const Link *link)
{
	const PgraftMember *member = pgraft_state_member(health->state, link->to->node_id);
	char host[PGRAFT_ADDRESS_SIZE];
	char why[256];
	uint16_t number = member == NULL ? 0 : member->postgres_port;

	if (link->port == PGRAFT_PORT_RAFT &&
		!pgraft_address_parse(link->to->address, host, sizeof host, &number, why, sizeof why))
		return;
	if (number != 0)
		pgraft_text_add(text, ",\"number\":%u", number);
}

static void
write_links(PgraftText *text, const PgraftHealth *health, LinkTest test)
{
	Link links[MAX_LINKS];
	const int n = find_links(health, test, links);

	for (int i = 0; i < n; i++)
	{
		pgraft_text_add(text, "%s{\"from\":%" PRId32 ",\"to\":%" PRId32 ",\"port\":\"%s\"", i == 0 ? "" : ",",
						links[i].from->node_id, links[i].to->node_id, port_names[links[i].port]);
		write_port_number(text, health, &links[i]);
		pgraft_text_add(text, "}");
	}
}

void
pgraft_write_network(PgraftText *text, const PgraftHealth *health)
{
	int n_hung = 0;

	pgraft_text_add(text, "{\"broken\":[");
	write_links(text, health, pgraft_reach_apart);
	pgraft_text_add(text, "],\"unchecked\":[");
	write_links(text, health, is_unchecked);
	pgraft_text_add(text, "],\"hung\":[");
	for (int i = 0; i < health->n_members; i++)
		if (pgraft_reach_hung(&health->picture, health->members[i].node_id))
			pgraft_text_add(text, "%s%" PRId32, n_hung++ == 0 ? "" : ",", health->members[i].node_id);
	pgraft_text_add(text, "]}");
}

/* Names of members need no escaping, so their JSON strings are valid labels. */
void
pgraft_write_link_samples(PgraftText *text, const PgraftHealth *health)
{
	Link links[MAX_LINKS];
	const int n = find_links(health, is_checked, links);

	for (int i = 0; i < n; i++)
	{
		pgraft_text_add(text, "pgraft_link_broken{from=");
		pgraft_write_member_name(text, health, links[i].from->node_id);
		pgraft_text_add(text, ",to=");
		pgraft_write_member_name(text, health, links[i].to->node_id);
		pgraft_text_add(
			text, ",port=\"%s\"} %d\n", port_names[links[i].port],
			pgraft_reach_apart(&health->picture, links[i].from->node_id, links[i].to->node_id, links[i].port));
	}
}
