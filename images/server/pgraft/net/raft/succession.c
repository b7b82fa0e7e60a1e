/*
 * succession.c
 *	  See succession.h.
 */
#include "net/raft/succession.h"

#include <stdio.h>
#include <string.h>

#include "net/config.h"
#include "net/files.h"

static const PgraftFormation *paths;
static PgraftLineage known; /* of this server's group; if superseded, of the group that replaced it */
static bool superseded;

static int
write_lineage(const char *path, const PgraftLineage *lineage)
{
	char text[PGRAFT_LINEAGE_TEXT_SIZE];

	return pgraft_write_durably(path, text, pgraft_lineage_format(lineage, text));
}

/* A server can vote without this file, so a full disk must not stop it here. */
static void
keep_lineage(void)
{
	const int rc = write_lineage(paths->lineage_path, &known);

	if (rc != 0)
		pgraft_logf("could not write \"%s\": %s", paths->lineage_path, strerror(rc));
}

void
pgraft_succession_read(const PgraftFormation *files)
{
	char text[PGRAFT_LINEAGE_TEXT_SIZE + 1];

	paths = files;
	superseded = pgraft_file_exists(files->superseded_path);
	if (pgraft_read_file(superseded ? files->superseded_path : files->lineage_path, text, sizeof text) == 0)
		pgraft_lineage_parse(text, &known);
}

void
pgraft_succession_belong(const char *group_id)
{
	if (pgraft_lineage_is_of(&known, group_id))
		return;
	known.n = 0;
	pgraft_lineage_push(&known, group_id);
	keep_lineage();
}

void
pgraft_succession_recovered(const char *group_id)
{
	if (known.n == 0)
		pgraft_logf("the id of the old Raft group is lost, so this recovery cannot stop a server that returns: keep "
					"those off the network");
	pgraft_lineage_push(&known, group_id);
	pgraft_expect("record which Raft group was replaced", write_lineage(paths->lineage_path, &known));
}

bool
pgraft_is_superseded(void)
{
	return superseded;
}

const PgraftLineage *
pgraft_succession_news(const char *own_group, const char *peer_group)
{
	const bool is_own = pgraft_lineage_is_of(&known, own_group);

	if ((is_own || superseded) && pgraft_lineage_ends(&known, peer_group))
		return &known;
	return is_own && known.n > 1 && pgraft_lineage_is_of(&known, peer_group) ? &known : NULL;
}

/* The loss stops PostgreSQL, so that a primary restarts in recovery. */
static void
stop_for_good(int32_t from, const PgraftLineage *proof)
{
	char why[160];

	snprintf(why, sizeof why, "node %d has proof that a recovery replaced this server's Raft group by group %s", from,
			 proof->groups[0]);
	pgraft_expect("record that the Raft group was replaced", write_lineage(paths->superseded_path, proof));
	pgraft_config->hooks.lost(why);
	pgraft_config->hooks.fatal(why);
}

void
pgraft_succession_learn(const char *own_group, int32_t from, const PgraftLineage *lineage)
{
	if (pgraft_lineage_ends(lineage, own_group))
		stop_for_good(from, lineage);
	else if (pgraft_lineage_is_of(lineage, own_group) && pgraft_lineage_is_of(&known, own_group) &&
			 lineage->n > known.n)
	{
		known = *lineage;
		keep_lineage();
	}
}
