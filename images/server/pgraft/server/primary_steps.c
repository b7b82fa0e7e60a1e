/*
 * primary_steps.c
 *	  The leader's steps: transfer leadership, commit the intent, promote, commit the record, serve.
 *
 * The order follows safety.md R1: the intent is committed, the history entry is saved beside the data, PostgreSQL
 * promotes, the record with the exact fork point is committed, and the synchronous setting comes into force.  Only then
 * are commits accepted.
 */
#include "postgres.h"

#include <signal.h>
#include <unistd.h>

#include "access/timeline.h"
#include "access/xlog.h"
#include "access/xlogrecovery.h"
#include "miscadmin.h"
#include "postmaster/bgwriter.h"
#include "postmaster/walsummarizer.h"
#include "replication/syncrep.h"
#include "storage/fd.h"
#include "storage/lwlock.h"

#include "core/sync_names.h"
#include "net/clock.h"
#include "server/answer_gate.h"
#include "server/conflicts.h"
#include "server/object_ids.h"
#include "server/recycled_segments.h"
#include "server/role_steps.h"
#include "server/segment_file.h"
#include "server/settings.h"
#include "server/slots.h"
#include "server/sync_setting.h"
#include "server/versions.h"
#include "server/wal_end.h"
#include "server/wal_hold.h"

#define TRANSFER_RETRY_MS 500
#define SLOTS_RETRY_MS	  1000

/* A standby lists pg_wal to move its slots, and one that catches up ticks twenty times a second. */
#define KEEP_WAL_MS 500

/* How long one server's rejoin may delay another's, if writes are impossible without the second. */
#define REJOIN_GRANT_MS 10000

void
pgraft_propose(PgraftTick *tick, const PgraftEntry *entry)
{
	if (!tick->proposal_settled)
		return;
	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	pgraft_shared->proposal = *entry;
	pgraft_shared->proposal_ticket++;
	LWLockRelease(pgraft_shared->lock);
	tick->proposal_settled = false;
	pgraft_wake_consensus();
}

void
pgraft_step_transfer(PgraftTick *tick, int32_t node_id)
{
	int64_t now = pgraft_now_ms();

	if (now - tick->asked_transfer_ms < TRANSFER_RETRY_MS)
		return;
	tick->asked_transfer_ms = now;
	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	pgraft_shared->transfer_to = node_id;
	LWLockRelease(pgraft_shared->lock);
	pgraft_wake_consensus();
}

void
pgraft_step_commit_intent(PgraftTick *tick, uint64_t term)
{
	static PgraftEntry entry;

	memset(&entry, 0, sizeof entry);
	entry.type = PGRAFT_ENTRY_INTENT;
	entry.term = term;
	pgraft_propose(tick, &entry);
}

static int
other_members(const PgraftRaftStatus *raft, int32_t *ids)
{
	int n = 0;

	for (int i = 0; i < raft->n_peers; i++)
		if (raft->peers[i].node_id != pgraft_node_id)
			ids[n++] = raft->peers[i].node_id;
	return n;
}

void
pgraft_make_slots(PgraftTick *tick)
{
	int32_t ids[PGRAFT_MAX_NODES];
	int64_t now = pgraft_now_ms();

	if (tick->slot_failed_ms != 0 && now - tick->slot_failed_ms < SLOTS_RETRY_MS)
		return;
	tick->slot_failed_ms = pgraft_slots_create(ids, other_members(&tick->raft, ids)) ? 0 : now;
}

void
pgraft_keep_own_wal(PgraftTick *tick)
{
	int32_t ids[PGRAFT_MAX_NODES];

	pgraft_make_slots(tick);

	/* Usually every slot has a position, and then a failover does not wait for a listing of pg_wal. */
	if (pgraft_slots_lack_position())
		pgraft_slots_keep(ids, other_members(&tick->raft, ids), InvalidXLogRecPtr, PGRAFT_SLOT_IF_UNSET);
}

void
pgraft_keep_wal_like_primary(PgraftTick *tick, int32_t primary)
{
	const PgraftHeartbeat *heartbeat = &tick->raft.heartbeat;
	int32_t ids[PGRAFT_MAX_NODES];
	const int n = other_members(&tick->raft, ids);
	XLogRecPtr from =
		heartbeat->promotion_term == tick->role.following_term ? heartbeat->oldest_lsn : InvalidXLogRecPtr;

	/* Free the retained WAL: a primary whose disk is full of it needs a candidate with space. */
	if (tick->role.low_on_disk)
		from = GetRedoRecPtr();
	if (n == 0 || XLogRecPtrIsInvalid(from) || pgraft_now_ms() - tick->kept_wal_ms < KEEP_WAL_MS)
		return;
	tick->kept_wal_ms = pgraft_now_ms();
	pgraft_slots_drop_except(ids, n);
	pgraft_slots_keep(ids, n, from, PGRAFT_SLOT_FORWARD);

	/* A former primary's slots may be past WAL that is not archived yet.  One slot is enough to retain that. */
	pgraft_slots_keep(&primary, 1, from, PGRAFT_SLOT_EITHER_WAY);
}

/*
 * A primary whose disk is full of its members' WAL would panic again after each promotion.  A member that is reachable
 * may be the cause too, since it votes while its PostgreSQL is stopped.
 */
static void
free_wal_of_members(const PgraftTick *tick)
{
	int32_t ids[PGRAFT_MAX_NODES];

	pgraft_slots_keep(ids, other_members(&tick->raft, ids), GetRedoRecPtr(), PGRAFT_SLOT_FORWARD);
}

static PgraftPromotion *
own_entry(PgraftTick *tick)
{
	return &tick->history.entries[tick->history.n - 1];
}

/*
 * Predicts the promotion: PostgreSQL forks from the newest timeline it has a history file for, even if replay has not
 * reached it yet.  The exact fork point is known only afterwards.
 */
static void
write_own_entry(PgraftTick *tick, uint64_t term)
{
	TimeLineID parent = pgraft_newest_timeline();
	PgraftPromotion entry = {
		.term = term,
		.node_id = pgraft_node_id,
		.timeline = parent + 1,
		.parent = parent,
		.fork_lsn = 0,
	};

	pgraft_history_settle(&tick->history, parent);
	pgraft_history_append(&tick->history, &entry);
	pgraft_history_save(&tick->history);
}

/* Like pg_promote(), but does not wait. */
static void
ask_postmaster_to_promote(void)
{
	FILE *file = AllocateFile(PROMOTE_SIGNAL_FILE, "w");

	if (file == NULL || FreeFile(file) != 0)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not create \"%s\": %m", PROMOTE_SIGNAL_FILE));
	if (kill(PostmasterPid, SIGUSR1) != 0)
	{
		unlink(PROMOTE_SIGNAL_FILE);
		ereport(ERROR, errmsg("could not signal the postmaster: %m"));
	}
}

static void
set_promoting_term(PgraftTick *tick, uint64_t term)
{
	tick->role.promoting_term = term;
	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	pgraft_shared->role.promoting_term = term;
	LWLockRelease(pgraft_shared->lock);
}

/* R11: commits may go without a standby only if the single-voter configuration is committed. */
static bool
is_uncommitted_sole_voter(const PgraftTick *tick)
{
	return tick->n_voters == 1 && !tick->raft.configuration_committed;
}

static void
serving_conf(const PgraftTick *tick, PgraftRoleConf *conf)
{
	int32_t ids[PGRAFT_MAX_NODES];
	int n = tick->n_voters;

	for (int i = 0; i < n; i++)
		ids[i] = tick->voters[i].node_id;
	memset(conf, 0, sizeof *conf);
	if (n == 0 || is_uncommitted_sole_voter(tick) ||
		pgraft_format_sync_names(&tick->state, pgraft_node_id, ids, n, conf->synchronous_standby_names,
								 sizeof conf->synchronous_standby_names) < 0)
		strlcpy(conf->synchronous_standby_names, PGRAFT_NOBODY, sizeof conf->synchronous_standby_names);
}

void
pgraft_step_promote(PgraftTick *tick, uint64_t term)
{
	PgraftRoleConf conf;

	if (!pgraft_replay_has_begun())
		return;
	tick->lease_good_ms = pgraft_now_ms();
	write_own_entry(tick, term);
	if (!XLogRecPtrIsInvalid(tick->wal_end))
		pgraft_recycled_segments_rename(tick->wal_end, own_entry(tick)->timeline);

	/* The promotion begins a checkpoint, which respects only the slots that it finds. */
	pgraft_keep_own_wal(tick);
	if (tick->role.low_on_disk)
		free_wal_of_members(tick);

	/* Before the signal, or a worker restarted in between would mistake this for a manual promotion. */
	set_promoting_term(tick, term);
	ask_postmaster_to_promote();

	/* This can overlap with the promotion: no commit passes before the record. */
	serving_conf(tick, &conf);
	pgraft_role_conf_apply(&conf);
}

/*
 * R9: a promotion waits for no reader.  With archiving on it waits for the WAL summarizer, which sleeps for up to 30 s
 * on an idle standby unless we wake it.
 */
void
pgraft_step_await_promotion(void)
{
	pgraft_end_conflicts();
	if (summarize_wal)
		WakeupWalSummarizer();
}

/*
 * Takes the actual timeline and fork points from PostgreSQL's history.  An entry without its fork point is enough after
 * a crash, so the fork point is saved later, when clients no longer wait.
 */
static void
correct_own_entry(PgraftTick *tick, TimeLineID timeline)
{
	PgraftPromotion *own = own_entry(tick);

	if (own->timeline != timeline)
	{
		ereport(LOG, errmsg("pgraft: the promotion made timeline %u, not %u as foreseen", timeline, own->timeline));
		own->timeline = timeline;
		pgraft_history_save(&tick->history);
	}
	pgraft_history_settle(&tick->history, timeline);
	tick->fork_unsaved = true;
}

void
pgraft_step_commit_record(PgraftTick *tick, uint64_t term)
{
	static PgraftEntry entry;

	if (!tick->proposal_settled)
		return;
	if (tick->history.n == 0 || tick->history.entries[tick->history.n - 1].term != term)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("the promotion history does not end with the promotion of term " UINT64_FORMAT, term));
	correct_own_entry(tick, GetWALInsertionTimeLine());
	if (own_entry(tick)->fork_lsn < tick->report.end_lsn)
	{
		pgraft_step_discard_short(tick, own_entry(tick)->fork_lsn);
		return;
	}
	pgraft_segment_keep_parent(own_entry(tick)->timeline);
	pgraft_wal_withdraw_give_up();
	pgraft_skip_object_ids();
	memset(&entry, 0, sizeof entry);
	entry.type = PGRAFT_ENTRY_RECORD;
	entry.term = term;
	entry.u.record.n_entries = tick->history.n;
	memcpy(entry.u.record.entries, tick->history.entries, sizeof(PgraftPromotion) * tick->history.n);
	pgraft_propose(tick, &entry);
}

/* ALTER SYSTEM overrides an include file.  The setting then no longer matches the membership (safety.md R12). */
static bool
is_overridden(const PgraftRoleConf *conf, int generation)
{
	return pgraft_sync_generation == generation && strcmp(SyncRepStandbyNames, conf->synchronous_standby_names) != 0;
}

static void
open_commits(uint64_t term, const PgraftRoleConf *conf)
{
	if (pg_atomic_read_u32(&pgraft_shared->commits_open) != 0)
		return;

	/* Publish the role first, so that open commits imply a primary.  The rest of this tick may take a while. */
	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	pgraft_shared->role.action = PGRAFT_SERVE;
	LWLockRelease(pgraft_shared->lock);
	pg_atomic_exchange_u32(&pgraft_shared->commits_open, 1);
	pgraft_wake_consensus();
	ConditionVariableBroadcast(&pgraft_shared->commits_released);
	ereport(LOG, errmsg("pgraft: commits are accepted, promotion of term " UINT64_FORMAT
						", synchronous_standby_names = '%s'",
						term, conf->synchronous_standby_names));
}

/*
 * The former primary's slot has retained the WAL queue, which the archiver keeps from now on.  With a long queue the
 * slot would exceed its limit and be invalidated.  That server needs only the WAL from two checkpoints before the fork.
 */
static void
release_queue(PgraftTick *tick)
{
	const uint64_t needed = 2 * (uint64_t) max_wal_size_mb * 1024 * 1024;
	const PgraftPromotion *own = own_entry(tick);

	if (tick->history.n > 1 && own->fork_lsn > needed)
		pgraft_slots_keep(&own[-1].node_id, 1, own->fork_lsn - needed, PGRAFT_SLOT_FORWARD);
}

static void
keep_wal_for_others(PgraftTick *tick, uint64_t term)
{
	int32_t ids[PGRAFT_MAX_NODES];
	const int n = other_members(&tick->raft, ids);

	pgraft_slots_release_confirmed(ids, n);

	/* Once per promotion, so that WAL is not reserved again and again for a server that stays away. */
	if (tick->kept_wal_term == term)
		return;
	pgraft_slots_reserve(ids, n);
	pgraft_backfill_archive(own_entry(tick)->timeline);
	release_queue(tick);
	tick->kept_wal_term = term;
}

/*
 * R19: until its first checkpoint has ended, this server could not be rewound, and PostgreSQL spreads that one over
 * minutes.  A request also hurries the one that is under way.  A checkpoint removes WAL, so reserve that first.
 */
static void
hurry_first_checkpoint(PgraftTick *tick, uint64_t term)
{
	if (tick->role.hurried_term == term)
		return;
	RequestCheckpoint(CHECKPOINT_IMMEDIATE);
	tick->role.hurried_term = term;
}

/* The grant can expire: a rewind takes seconds, but a clone takes up to hours and never ends on a full disk. */
static void
grant_rejoin(PgraftTick *tick)
{
	const int64_t now = pgraft_now_ms();
	const int32_t granted = tick->role.rejoin_node;

	tick->role.rejoin_node =
		pgraft_grant_rejoin(tick->voters, tick->n_voters, tick->learners, tick->n_learners, pgraft_node_id, granted,
							granted != 0 && now - tick->granted_ms > REJOIN_GRANT_MS);
	if (tick->role.rejoin_node != granted)
		tick->granted_ms = now;
}

void
pgraft_step_serve(PgraftTick *tick, uint64_t term)
{
	PgraftRoleConf conf;
	int generation;

	/* The configuration is known only while the consensus worker runs; without it the last setting stays. */
	if (tick->raft.n_peers == 0)
	{
		pgraft_wal_release();
		return;
	}

	/* The other steps wait for locks and reloads of processes that may in turn wait for WAL. */
	if (pgraft_wal_is_held())
	{
		tick->busy = pgraft_step_prepare_switchover(tick);
		return;
	}
	pgraft_make_slots(tick);
	serving_conf(tick, &conf);
	generation = pgraft_role_conf_apply(&conf);
	tick->role.sync_in_force = pgraft_sync_in_force(generation) && !is_overridden(&conf, generation);
	if (is_overridden(&conf, generation))
	{
		pgraft_refuse_commits(tick, "synchronous_standby_names is not pgraft's: somebody has set it; reset it there");
		return;
	}
	tick->role.message[0] = '\0';
	grant_rejoin(tick);
	pgraft_step_upkeep(tick);
	pgraft_step_disk_switchover(tick);
	tick->busy = pgraft_step_barrier(tick);
	if (!tick->role.sync_in_force)
		return;
	tick->busy |= pgraft_answers_tick();
	open_commits(term, &conf);
	keep_wal_for_others(tick, term);
	hurry_first_checkpoint(tick, term);
	if (tick->fork_unsaved)
		pgraft_history_save(&tick->history);
	tick->fork_unsaved = false;
	pgraft_step_return(tick);
	tick->busy |= pgraft_step_prepare_switchover(tick);
	if (!pgraft_wal_is_held())
		tick->busy |= pgraft_step_throttle(tick);
}
