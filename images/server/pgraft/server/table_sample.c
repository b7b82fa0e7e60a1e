/*
 * table_sample.c
 *	  See table_sample.h.
 *
 * Three things that every server has tell what has happened to a table since autovacuum last came:
 *
 * - The visibility map marks the pages that are unchanged since a vacuum.  Only the other pages can have dead rows, so
 *   the two kinds are sampled apart.  A few changed pages of a large table are then not missed, and a clean table gets
 *   no dead rows by chance.
 * - The table's rows in pg_statistic have the transaction id of its last analysis.  Rows with later ids are changes.
 * - pg_class.relpages is the table's size at its last vacuum or analysis.  The rows behind that are changes too, even
 *   if their transaction had begun earlier.
 *
 * ANALYZE would estimate the dead rows too.  But it reads up to 30,000 pages of each table, runs the functions in its
 * indexes, and takes a lock that blocks a migration.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/transam.h"
#include "access/visibilitymap.h"
#include "catalog/pg_statistic.h"
#include "storage/bufmgr.h"
#include "storage/procarray.h"
#include "utils/fmgroids.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "net/clock.h"
#include "server/table_sample.h"

/* At most so many evenly spread pages are looked up in the visibility map.  The sample is taken from these probes. */
#define MAX_PROBES 30000

typedef enum PageKind
{
	PAGE_CHANGED,
	PAGE_ALL_VISIBLE,
	N_PAGE_KINDS
} PageKind;

static const int max_reads[N_PAGE_KINDS] = {[PAGE_CHANGED] = 128, [PAGE_ALL_VISIBLE] = 32};

/* Rows of one page, or of the whole table.  A row is recent if it was written since the last analysis. */
typedef struct Tally
{
	double live;
	double dead;
	double unvacuumed; /* inserted since the last vacuum */
	double inserted;   /* recent, and live */
	double updated;	   /* recent, and live */
	double superseded; /* dead by a recent update or delete */
} Tally;

struct PgraftSample
{
	RelFileLocator file;
	BlockNumber pages;
	BlockNumber known_pages;   /* relpages */
	bool is_analyzable;		   /* TOAST tables and pg_statistic are only vacuumed */
	TransactionId analyzed_by; /* invalid if the table has no statistics */
	int n_probes;
	int looked_up; /* probes whose kind is known */
	int passed;	   /* probes that were read or left out */
	int n_of_kind[N_PAGE_KINDS];
	int passed_of_kind[N_PAGE_KINDS];
	Tally total;
	uint8 kinds[FLEXIBLE_ARRAY_MEMBER]; /* PageKind of each probe */
};

/* Unlike TransactionIdFollows(), this also orders the ids of frozen rows, which can be up to 2^32 transactions old. */
static bool
is_later(TransactionId id, TransactionId than, TransactionId next)
{
	return TransactionIdIsNormal(id) && (uint32) (next - id) < (uint32) (next - than);
}

static TransactionId
last_analysis(Oid table)
{
	Relation statistics = table_open(StatisticRelationId, AccessShareLock);
	TransactionId last = InvalidTransactionId;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple row;

	ScanKeyInit(&key, Anum_pg_statistic_starelid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(table));
	scan = systable_beginscan(statistics, StatisticRelidAttnumInhIndexId, true, NULL, 1, &key);
	while ((row = systable_getnext(scan)) != NULL)
	{
		const TransactionId id = HeapTupleHeaderGetRawXmin(row->t_data);

		if (!TransactionIdIsValid(last) || is_later(id, last, ReadNextTransactionId()))
			last = id;
	}
	systable_endscan(scan);
	table_close(statistics, AccessShareLock);
	return last;
}

PgraftSample *
pgraft_sample_begin(Relation table)
{
	const BlockNumber pages = RelationGetNumberOfBlocks(table);
	const int n_probes = Min(pages, MAX_PROBES);
	PgraftSample *sample = palloc0(offsetof(PgraftSample, kinds) + n_probes);

	sample->file = table->rd_locator;
	sample->pages = pages;
	sample->known_pages = (BlockNumber) table->rd_rel->relpages;
	sample->n_probes = n_probes;
	sample->is_analyzable =
		table->rd_rel->relkind != RELKIND_TOASTVALUE && RelationGetRelid(table) != StatisticRelationId;
	if (sample->is_analyzable && pages > 0)
		sample->analyzed_by = last_analysis(RelationGetRelid(table));
	return sample;
}

bool
pgraft_sample_fits(const PgraftSample *sample, Relation table)
{
	return RelFileLocatorEquals(sample->file, table->rd_locator);
}

static BlockNumber
page_of_probe(const PgraftSample *sample, int probe)
{
	return (2 * (uint64) probe + 1) * sample->pages / (2 * (uint64) sample->n_probes);
}

static bool
is_recent(const PgraftSample *sample, BlockNumber page, TransactionId id, TransactionId next)
{
	if (page >= sample->known_pages)
		return true;
	return sample->is_analyzable &&
		   (!TransactionIdIsValid(sample->analyzed_by) || is_later(id, sample->analyzed_by, next));
}

typedef enum Outcome
{
	OUTCOME_OPEN,
	OUTCOME_COMMITTED,
	OUTCOME_ABORTED
} Outcome;

/* HeapTupleSatisfiesVacuum() would set hint bits, and with checksums each such page goes into the WAL. */
static Outcome
outcome_of(TransactionId id)
{
	if (TransactionIdIsInProgress(id))
		return OUTCOME_OPEN;
	return TransactionIdDidCommit(id) ? OUTCOME_COMMITTED : OUTCOME_ABORTED;
}

static Outcome
outcome_of_insert(HeapTupleHeader row)
{
	if (HeapTupleHeaderXminCommitted(row))
		return OUTCOME_COMMITTED;
	return HeapTupleHeaderXminInvalid(row) ? OUTCOME_ABORTED : outcome_of(HeapTupleHeaderGetRawXmin(row));
}

/* The committed transaction that has updated or deleted the row; invalid if there is none. */
static TransactionId
superseded_by(HeapTupleHeader row)
{
	TransactionId id;

	if ((row->t_infomask & HEAP_XMAX_INVALID) || HEAP_XMAX_IS_LOCKED_ONLY(row->t_infomask))
		return InvalidTransactionId;
	id = HeapTupleHeaderGetUpdateXid(row);
	if ((row->t_infomask & HEAP_XMAX_COMMITTED) || outcome_of(id) == OUTCOME_COMMITTED)
		return id;
	return InvalidTransactionId;
}

/* Open transactions are left out, because they report their own rows when they end. */
static Tally
tally_page(const PgraftSample *sample, BlockNumber number, Page page)
{
	const TransactionId next = ReadNextTransactionId();
	Tally tally = {0};
	bool has_updates = false;

	for (OffsetNumber offset = FirstOffsetNumber; offset <= PageGetMaxOffsetNumber(page); offset++)
	{
		const ItemId item = PageGetItemId(page, offset);
		HeapTupleHeader row;
		Outcome insert;
		TransactionId successor;

		/* Pruning has removed the row, and with it the time of its end. */
		if (ItemIdIsDead(item))
		{
			tally.dead++;
			tally.superseded++;
		}
		if (!ItemIdIsNormal(item))
			continue;
		row = (HeapTupleHeader) PageGetItem(page, item);
		insert = outcome_of_insert(row);
		tally.dead += insert == OUTCOME_ABORTED;
		if (insert != OUTCOME_COMMITTED)
			continue;
		successor = superseded_by(row);
		if (TransactionIdIsValid(successor))
		{
			tally.dead++;
			tally.superseded += is_recent(sample, number, successor, next);
			continue;
		}
		tally.live++;
		has_updates |= (row->t_infomask & HEAP_UPDATED) != 0;
		if (!is_recent(sample, number, HeapTupleHeaderGetRawXmin(row), next))
			continue;
		if (row->t_infomask & HEAP_UPDATED)
			tally.updated++;
		else
			tally.inserted++;
	}

	/*
	 * Nothing records when a row was last vacuumed.  One changed row takes a page out of the visibility map, and must
	 * not make its neighbours count as inserted.  If the page shows no such change, its rows were never vacuumed.
	 */
	if (!PageIsAllVisible(page))
		tally.unvacuumed = has_updates || tally.dead + tally.inserted > 0 ? tally.inserted : tally.live;
	return tally;
}

/* All tables share one small ring of buffers, so that the samples do not push the application's pages out. */
static BufferAccessStrategy
ring_of_buffers(void)
{
	static BufferAccessStrategy ring;
	const MemoryContext before = MemoryContextSwitchTo(TopMemoryContext);

	if (ring == NULL)
		ring = GetAccessStrategy(BAS_BULKREAD);
	MemoryContextSwitchTo(before);
	return ring;
}

/* weight is the number of the table's pages for which this page stands. */
static void
read_page(PgraftSample *sample, Relation table, BlockNumber number, double weight)
{
	const Buffer buffer = ReadBufferExtended(table, MAIN_FORKNUM, number, RBM_NORMAL, ring_of_buffers());
	Tally tally;

	LockBuffer(buffer, BUFFER_LOCK_SHARE);
	tally = tally_page(sample, number, BufferGetPage(buffer));
	UnlockReleaseBuffer(buffer);
	sample->total.live += weight * tally.live;
	sample->total.dead += weight * tally.dead;
	sample->total.unvacuumed += weight * tally.unvacuumed;
	sample->total.inserted += weight * tally.inserted;
	sample->total.updated += weight * tally.updated;
	sample->total.superseded += weight * tally.superseded;
}

static bool
look_up_probes(PgraftSample *sample, Relation table, int64 until_ms)
{
	Buffer map = InvalidBuffer;

	while (sample->looked_up < sample->n_probes && pgraft_now_ms() < until_ms)
	{
		const BlockNumber page = page_of_probe(sample, sample->looked_up);
		const PageKind kind = VM_ALL_VISIBLE(table, page, &map) ? PAGE_ALL_VISIBLE : PAGE_CHANGED;

		sample->kinds[sample->looked_up++] = kind;
		sample->n_of_kind[kind]++;
	}
	if (BufferIsValid(map))
		ReleaseBuffer(map);
	return sample->looked_up == sample->n_probes;
}

/* Spreads the reads evenly, because changes tend to lie together, and a random choice would then be less exact. */
static bool
is_chosen(int index, int n, int reads)
{
	return (2 * (index + 1) * reads + n) / (2 * n) > (2 * index * reads + n) / (2 * n);
}

static bool
read_probes(PgraftSample *sample, Relation table, int64 until_ms)
{
	/* A vacuum may have cut off empty pages since the sample began. */
	const BlockNumber pages_now = RelationGetNumberOfBlocks(table);

	for (; sample->passed < sample->n_probes && pgraft_now_ms() < until_ms; sample->passed++)
	{
		const BlockNumber page = page_of_probe(sample, sample->passed);
		const PageKind kind = sample->kinds[sample->passed];
		const int n = sample->n_of_kind[kind];
		const int reads = Min(n, max_reads[kind]);

		if (is_chosen(sample->passed_of_kind[kind]++, n, reads) && page < pages_now)
			read_page(sample, table, page, (double) sample->pages / sample->n_probes * n / reads);
	}
	return sample->passed == sample->n_probes;
}

bool
pgraft_sample_advance(PgraftSample *sample, Relation table, int64 until_ms)
{
	return look_up_probes(sample, table, until_ms) && read_probes(sample, table, until_ms);
}

PgraftVacuumCounters
pgraft_sample_counters(const PgraftSample *sample)
{
	const Tally *total = &sample->total;

	/* An update leaves a new row and an old one, but is one change.  Pruning may have removed the old row. */
	const double changed = total->inserted + Max(total->updated, total->superseded);

	return (PgraftVacuumCounters){
		.live = (int64) (total->live + 0.5),
		.dead = (int64) (total->dead + 0.5),
		.inserted_since_vacuum = (int64) (total->unvacuumed + 0.5),
		.changed_since_analysis = sample->is_analyzable ? (int64) (changed + 0.5) : 0,
	};
}
