/*
 * succession.h
 *	  What this server knows of recoveries: which groups its own has replaced, or that its own was replaced (R38).
 *
 * Owns: the files `lineage` and `superseded` of formation.h.
 * Called by: group.c, and net/peers for each presence and each LINEAGE.
 *
 * `lineage` outlasts a loss of the Raft state, because a recovery begins with one and must still name the old group.
 */
#ifndef PGRAFT_SUCCESSION_H
#define PGRAFT_SUCCESSION_H

#include "core/lineage.h"
#include "net/raft/formation.h"

/* ---- for group.c ---- */

extern void pgraft_succession_read(const PgraftFormation *files);

/* This server is in that group.  What it knew of another group is dropped. */
extern void pgraft_succession_belong(const char *group_id);

/* This server has recovered into that group, which replaces the one that it was in last. */
extern void pgraft_succession_recovered(const char *group_id);

/* ---- for all ---- */

/* Has a recovery replaced this server's group?  It then runs no Raft, and only passes the proof on. */
extern bool pgraft_is_superseded(void);

/* The lineage to send to a server of peer_group, if it has news for that group; otherwise NULL. */
extern const PgraftLineage *pgraft_succession_news(const char *own_group, const char *peer_group);

/* Takes a peer's lineage.  Does not return if that ends own_group. */
extern void pgraft_succession_learn(const char *own_group, int32_t from, const PgraftLineage *lineage);

#endif
