/*
 * vacuum_counters.c
 *	  See vacuum_counters.h.
 *
 * A vacuum or an analysis sets some of a table's counters, and they are complete from then on.  The statistics also
 * count these runs, so they tell by themselves which counters need an estimate.  That holds after a clean restart too,
 * which keeps them.  It would not hold after another server has been the primary, so a standby clears them.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/pgstat_internal.h"
#include "utils/rel.h"

#include "server/shared.h"
#include "server/vacuum_counters.h"
#include "server/wal_end.h"

/* The counts of scans and of written rows stay, since they describe this server. */
static void
clear_counters(PgStatShared_Relation *entry)
{
	PgStat_StatTabEntry *table = &entry->stats;

	LWLockAcquire(&entry->header.lock, LW_EXCLUSIVE);
	table->live_tuples = table->dead_tuples = table->ins_since_vacuum = table->mod_since_analyze = 0;
	table->vacuum_count = table->autovacuum_count = table->analyze_count = table->autoanalyze_count = 0;
	table->last_vacuum_time = table->last_autovacuum_time = 0;
	table->last_analyze_time = table->last_autoanalyze_time = 0;
	LWLockRelease(&entry->header.lock);
}

void
pgraft_counters_forget(void)
{
	dshash_seq_status scan;
	const PgStatShared_HashEntry *entry;

	/* PostgreSQL has loaded the statistics of the previous run by the time replay begins. */
	if (pgraft_shared->counters_forgotten || !pgraft_replay_has_begun())
		return;

	/* Set first, so that an error cannot stop the role worker again and again. */
	pgraft_shared->counters_forgotten = true;
	dshash_seq_init(&scan, pgStatLocal.shared_hash, false);
	while ((entry = dshash_seq_next(&scan)) != NULL)
	{
		if (entry->key.kind == PGSTAT_KIND_RELATION && !entry->dropped)
			clear_counters(dsa_get_address(pgStatLocal.dsa, entry->body));
	}
	dshash_seq_term(&scan);
}

static bool
was_vacuumed(const PgStat_StatTabEntry *table)
{
	return table->vacuum_count + table->autovacuum_count > 0;
}

static bool
was_analyzed(const PgStat_StatTabEntry *table)
{
	return table->analyze_count + table->autoanalyze_count > 0;
}

bool
pgraft_counters_are_complete(Relation table)
{
	const PgStat_StatTabEntry *counted = pgstat_fetch_stat_tabentry(RelationGetRelid(table));

	return counted != NULL && was_vacuumed(counted) && was_analyzed(counted);
}

/* The pages also show what was counted since the promotion, so a sum would count that twice. */
void
pgraft_counters_raise(Relation table, const PgraftVacuumCounters *estimate)
{
	const Oid database = table->rd_rel->relisshared ? InvalidOid : MyDatabaseId;
	PgStat_EntryRef *entry =
		pgstat_get_entry_ref_locked(PGSTAT_KIND_RELATION, database, RelationGetRelid(table), false);
	PgStat_StatTabEntry *counted = &((PgStatShared_Relation *) entry->shared_stats)->stats;

	if (!was_vacuumed(counted) && !was_analyzed(counted))
	{
		counted->live_tuples = Max(counted->live_tuples, estimate->live);
		counted->dead_tuples = Max(counted->dead_tuples, estimate->dead);
	}
	if (!was_vacuumed(counted))
		counted->ins_since_vacuum = Max(counted->ins_since_vacuum, estimate->inserted_since_vacuum);
	if (!was_analyzed(counted))
		counted->mod_since_analyze = Max(counted->mod_since_analyze, estimate->changed_since_analysis);
	pgstat_unlock_entry(entry);
}
