/*
 * room_large_objects.c
 *	  See room_large_objects.h.
 *
 * inv_write() never checks for interrupts.  But it inserts an index entry for each 2 kB, through a function pointer in
 * this process's own cache of the index.  An insertion may fail there anyway, as for a duplicate key.
 */
#include "postgres.h"

#include "access/amapi.h"
#include "access/genam.h"
#include "access/table.h"
#include "catalog/pg_largeobject.h"
#include "miscadmin.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"

#include "server/room_large_objects.h"

static aminsert_function plain_insert;

static bool
insert_entry(Relation index, Datum *values, bool *nulls, ItemPointer row, Relation table, IndexUniqueCheck check,
			 bool is_unchanged, struct IndexInfo *info)
{
	CHECK_FOR_INTERRUPTS();
	return plain_insert(index, values, nulls, row, table, check, is_unchanged, info);
}

/* The locks are those that the write takes next.  They stay, because taking them again could rebuild the cache. */
void
pgraft_make_interruptible(Oid function)
{
	Relation table;
	Relation index;

	if (function != F_LOWRITE && function != F_LO_PUT && function != F_LO_FROM_BYTEA && function != F_LO_IMPORT_TEXT &&
		function != F_LO_IMPORT_TEXT_OID)
		return;
	table = table_open(LargeObjectRelationId, RowExclusiveLock);
	index = index_open(LargeObjectLOidPNIndexId, RowExclusiveLock);
	if (index->rd_indam->aminsert != insert_entry)
	{
		plain_insert = index->rd_indam->aminsert;
		index->rd_indam->aminsert = insert_entry;
	}
	index_close(index, NoLock);
	table_close(table, NoLock);
}
