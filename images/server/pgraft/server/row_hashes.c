/*
 * row_hashes.c
 *	  Reads tables and sequences for the command verify, without running any code of their owner.
 *
 * A query cannot do that.  The planner calls the immutable functions in a table's index expressions, constraints and
 * statistics, with the rights of whoever asks.  These functions scan the heap themselves, and hash the stored bytes of
 * each value.  So they evaluate no expression, no policy and no virtual column, and call no function of a type.  They
 * take an oid, because an owner can give a relation's name to a view at any time.
 *
 * The functions are no part of the extension, which a database need not have.  scripts/verify/scan-reader.ts declares
 * them while it checks a database.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/relation.h"
#include "access/sysattr.h"
#include "access/tableam.h"
#include "catalog/pg_type.h"
#include "commands/sequence.h"
#include "common/hashfn.h"
#include "executor/tuptable.h"
#include "fmgr.h"
#include "funcapi.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/datum.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "varatt.h"

PG_FUNCTION_INFO_V1(pgraft_hash_ranges);
PG_FUNCTION_INFO_V1(pgraft_hash_rows);
PG_FUNCTION_INFO_V1(pgraft_read_sequence);

typedef struct Reading
{
	Relation relation;
	Snapshot snapshot;
	TupleTableSlot *row;
	MemoryContext value_memory; /* holds one value at a time */
	ArrayBuildState *lines;
} Reading;

static Reading
begin_reading(Oid oid, bool is_sequence)
{
	Reading reading;
	Relation relation;

	if (!superuser())
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("only a superuser may read a relation without a query"));
	relation = try_relation_open(oid, AccessShareLock);
	if (relation == NULL)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE), errmsg("relation with OID %u does not exist", oid));
	if (relation->rd_tableam != GetHeapamTableAmRoutine() ||
		(relation->rd_rel->relkind == RELKIND_SEQUENCE) != is_sequence)
		ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
				errmsg("\"%s\" is not a %s", RelationGetRelationName(relation),
					   is_sequence ? "sequence" : "table with the access method heap"));
	if (!RelationIsPermanent(relation))
		ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
				errmsg("\"%s\" is temporary or unlogged, so no standby has it", RelationGetRelationName(relation)));

	/* A snapshot from before the lock would see no row of a table that was rewritten during the wait. */
	reading.snapshot = RegisterSnapshot(GetTransactionSnapshot());
	reading.relation = relation;
	reading.row = table_slot_create(relation, NULL);
	reading.value_memory = AllocSetContextCreate(CurrentMemoryContext, "pgraft row hashes", ALLOCSET_DEFAULT_SIZES);
	reading.lines = initArrayResult(TEXTOID, CurrentMemoryContext, false);
	return reading;
}

static void
end_reading(Reading *reading)
{
	MemoryContextDelete(reading->value_memory);
	ExecDropSingleTupleTableSlot(reading->row);
	UnregisterSnapshot(reading->snapshot);
	relation_close(reading->relation, NoLock);
}

static void
add_line(Reading *reading, char *line)
{
	text *value = cstring_to_text(line);

	accumArrayResult(reading->lines, PointerGetDatum(value), false, TEXTOID, CurrentMemoryContext);
	pfree(value);
	pfree(line);
}

/* Fetching and decompressing a value also finds damage that all servers share. */
static uint64
hash_varlena(struct varlena *stored, uint64 seed, MemoryContext memory)
{
	MemoryContext outer = MemoryContextSwitchTo(memory);
	struct varlena *plain = pg_detoast_datum_packed(stored);
	const uint64 hash = hash_bytes_extended((unsigned char *) VARDATA_ANY(plain), VARSIZE_ANY_EXHDR(plain), seed);

	MemoryContextSwitchTo(outer);
	MemoryContextReset(memory);
	return hash;
}

/* Covers the row's position too, so that two equal rows do not cancel each other in the hash of a range. */
static uint64
hash_row(Reading *reading)
{
	TupleTableSlot *row = reading->row;
	uint64 hash = hash_bytes_extended((unsigned char *) &row->tts_tid, sizeof(ItemPointerData), 0);

	slot_getallattrs(row);
	for (int i = 0; i < row->tts_tupleDescriptor->natts; i++)
	{
		const FormData_pg_attribute *column = TupleDescAttr(row->tts_tupleDescriptor, i);
		const Datum value = row->tts_values[i];

		if (column->attisdropped)
			continue;
		if (row->tts_isnull[i])
			hash = hash_bytes_uint32_extended(0, ~hash);
		else if (column->attbyval)
			hash = hash_bytes_extended((const unsigned char *) &value, sizeof(Datum), hash);
		else if (column->attlen == -1)
			hash = hash_varlena((struct varlena *) DatumGetPointer(value), hash, reading->value_memory);
		else
			hash = hash_bytes_extended((unsigned char *) DatumGetPointer(value),
									   datumGetSize(value, false, column->attlen), hash);
	}
	return hash;
}

static void
add_row(Reading *reading, uint64 hash)
{
	const ItemPointerData *place = &reading->row->tts_tid;
	bool is_null;
	const Datum xmin = slot_getsysattr(reading->row, MinTransactionIdAttributeNumber, &is_null);

	add_line(reading, psprintf("(%u,%u) %u=" UINT64_FORMAT, ItemPointerGetBlockNumber(place),
							   ItemPointerGetOffsetNumber(place), DatumGetTransactionId(xmin), hash));
}

/* Adds a line for each visible row of the blocks from "first" up to, but without, "next", or one line for them all. */
static void
read_range(Reading *reading, int64 first, int64 next, bool lists_rows)
{
	ItemPointerData lowest;
	ItemPointerData highest;
	TableScanDesc scan;
	uint64 count = 0;
	uint64 sum = 0;

	if (first < 0 || next <= first || next - 1 > MaxBlockNumber)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("%lld to %lld is not a range of blocks", (long long) first, (long long) next));
	ItemPointerSet(&lowest, first, FirstOffsetNumber);
	ItemPointerSet(&highest, next - 1, MaxOffsetNumber);
	scan = table_beginscan_tidrange(reading->relation, reading->snapshot, &lowest, &highest);
	while (table_scan_getnextslot_tidrange(scan, ForwardScanDirection, reading->row))
	{
		const uint64 hash = hash_row(reading);

		CHECK_FOR_INTERRUPTS();
		count++;
		sum ^= hash;
		if (lists_rows)
			add_row(reading, hash);
	}
	table_endscan(scan);
	if (!lists_rows)
		add_line(reading, psprintf(UINT64_FORMAT " " UINT64_FORMAT, count, sum));
}

/* Changes with all DDL that changes the hash of a row: a rewrite, and a column that is added or dropped. */
static char *
shape_of(Relation table)
{
	const TupleDesc columns = RelationGetDescr(table);
	int dropped = 0;

	for (int i = 0; i < columns->natts; i++)
		dropped += TupleDescAttr(columns, i)->attisdropped;
	return psprintf("%u %d %d", table->rd_locator.relNumber, columns->natts, dropped);
}

static Datum
read_table(FunctionCallInfo fcinfo, bool lists_rows)
{
	Reading reading = begin_reading(PG_GETARG_OID(0), false);
	Datum *firsts;
	Datum *nexts;
	int n_firsts;
	int n_nexts;

	deconstruct_array(PG_GETARG_ARRAYTYPE_P(1), INT8OID, sizeof(int64), FLOAT8PASSBYVAL, TYPALIGN_DOUBLE, &firsts, NULL,
					  &n_firsts);
	deconstruct_array(PG_GETARG_ARRAYTYPE_P(2), INT8OID, sizeof(int64), FLOAT8PASSBYVAL, TYPALIGN_DOUBLE, &nexts, NULL,
					  &n_nexts);
	if (n_firsts != n_nexts)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("%d ranges of blocks begin, but %d end", n_firsts, n_nexts));
	if (lists_rows)
		add_line(&reading, shape_of(reading.relation));
	for (int i = 0; i < n_firsts; i++)
		read_range(&reading, DatumGetInt64(firsts[i]), DatumGetInt64(nexts[i]), lists_rows);
	end_reading(&reading);
	return makeArrayResult(reading.lines, CurrentMemoryContext);
}

/*
 * pgraft_hash_ranges(table oid, firsts bigint[], nexts bigint[]) returns text[]: "<number of rows> <hash>" for each range
 * of blocks.
 */
Datum
pgraft_hash_ranges(PG_FUNCTION_ARGS)
{
	return read_table(fcinfo, false);
}

/*
 * pgraft_hash_rows(table oid, firsts bigint[], nexts bigint[]) returns text[]: the table's shape, and then
 * "<ctid> <xmin>=<hash>" for each row in these ranges of blocks.
 */
Datum
pgraft_hash_rows(PG_FUNCTION_ARGS)
{
	return read_table(fcinfo, true);
}

/* pgraft_read_sequence(sequence oid) returns table (last_value bigint, log_cnt bigint, is_called boolean): one row. */
Datum
pgraft_read_sequence(PG_FUNCTION_ARGS)
{
	Reading reading = begin_reading(PG_GETARG_OID(0), true);
	TableScanDesc scan = table_beginscan(reading.relation, reading.snapshot, 0, NULL);
	TupleDesc columns;
	HeapTuple state;

	if (get_call_result_type(fcinfo, NULL, &columns) != TYPEFUNC_COMPOSITE || columns->natts != SEQ_COL_LASTCOL)
		elog(ERROR, "pgraft_read_sequence() must be declared with the columns of a sequence");
	if (!table_scan_getnextslot(scan, ForwardScanDirection, reading.row))
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("sequence \"%s\" has no row", RelationGetRelationName(reading.relation)));
	slot_getallattrs(reading.row);
	state = heap_form_tuple(BlessTupleDesc(columns), reading.row->tts_values, reading.row->tts_isnull);
	table_endscan(scan);
	end_reading(&reading);
	return HeapTupleGetDatum(state);
}
