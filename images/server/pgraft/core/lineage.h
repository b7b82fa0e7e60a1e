/*
 * lineage.h
 *	  A Raft group and the groups that it has replaced by recoveries (safety.md R38).
 *
 * A recovery gives its group a new random id.  So a lineage can end only the groups that the recovered data was in:
 * never the new group, another recovery of the same group, or a cluster that merely has the same key.
 */
#ifndef PGRAFT_LINEAGE_H
#define PGRAFT_LINEAGE_H

#include "core/types.h"

#define PGRAFT_LINEAGE_GROUPS	 16 /* newest kept */
#define PGRAFT_LINEAGE_TEXT_SIZE (PGRAFT_LINEAGE_GROUPS * PGRAFT_GROUP_SIZE + 1)

typedef struct PgraftLineage
{
	int n;												   /* 0: no group is known */
	char groups[PGRAFT_LINEAGE_GROUPS][PGRAFT_GROUP_SIZE]; /* newest first: each has replaced those after it */
} PgraftLineage;

/* Puts a group in front, which replaces all the others. */
extern void pgraft_lineage_push(PgraftLineage *lineage, const char *group_id);

/* Is this its newest group, or one that was replaced? */
extern bool pgraft_lineage_is_of(const PgraftLineage *lineage, const char *group_id);
extern bool pgraft_lineage_ends(const PgraftLineage *lineage, const char *group_id);

/* One id a line.  text has PGRAFT_LINEAGE_TEXT_SIZE bytes.  Returns the length. */
extern size_t pgraft_lineage_format(const PgraftLineage *lineage, char *text);

/* Reads up to the first line that is no id.  There is no checksum, because a changed id names no group. */
extern void pgraft_lineage_parse(const char *text, PgraftLineage *lineage);

#endif
