/*
 * room_use.c
 *	  See room_use.h.
 *
 * PostgreSQL counts WAL and blocks for each process, for EXPLAIN.  Temporary files, and temporary or unlogged tables,
 * take room only on this server.  What goes into WAL takes room on the standbys too.
 */
#include "postgres.h"

#include <sys/resource.h>

#include "access/xact.h"
#include "access/xlog.h"
#include "executor/instrument.h"
#include "storage/proc.h"

#include "server/room_use.h"
#include "server/room_watch.h"
#include "server/settings.h"

#define KERNEL_BLOCK_SIZE 512
#define SPILL_BLOCKS	  (16 * 1024 * 1024 / BLCKSZ)

/* In bytes. */
typedef struct Counters
{
	uint64 wal;
	uint64 images;	/* of whole pages in WAL, before their compression */
	uint64 dirtied; /* pages in shared buffers */
	uint64 tables;
	uint64 temporary;
} Counters;

static Counters base;	/* the process's counters, less what this transaction has written */
static Counters paused; /* what this transaction had written at the pause */
static int64 temporary_at_pause;
static bool changes_data; /* otherwise its WAL has only the hints and the pruning that any reader writes */
static uint64 file_bytes;
static long blocks_seen = -1; /* the kernel's count at the last check; -1: there was none */
static PgraftWriting here;
static PgraftWriting replicated;

static Counters
counted_since(const Counters *start)
{
	return (Counters){
		.wal = pgWalUsage.wal_bytes - start->wal,
		.images = (uint64) pgWalUsage.wal_fpi * BLCKSZ - start->images,
		.dirtied = (uint64) pgBufferUsage.shared_blks_dirtied * BLCKSZ - start->dirtied,
		.tables = (uint64) pgBufferUsage.shared_blks_written * BLCKSZ - start->tables,
		.temporary =
			(uint64) (pgBufferUsage.temp_blks_written + pgBufferUsage.local_blks_written) * BLCKSZ - start->temporary,
	};
}

void
pgraft_use_reset(void)
{
	base = counted_since(&(Counters){0});
	paused = (Counters){0};
	changes_data = false;
	file_bytes = 0;
	blocks_seen = -1;
	here = replicated = (PgraftWriting){0};
}

void
pgraft_use_reset_after_commit(void)
{
	const bool has_changed_data = changes_data || TransactionIdIsValid(GetTopTransactionIdIfAny());

	pgraft_use_reset();
	changes_data = has_changed_data;
}

void
pgraft_use_note_write(void)
{
	changes_data = true;
}

bool
pgraft_use_spills(void)
{
	return pgBufferUsage.temp_blks_written - temporary_at_pause >= SPILL_BLOCKS;
}

void
pgraft_use_pause(void)
{
	paused = counted_since(&base);
	temporary_at_pause = pgBufferUsage.temp_blks_written;
}

void
pgraft_use_resume(void)
{
	base = counted_since(&paused);
	blocks_seen = -1;
}

/*
 * No counter of PostgreSQL has the rewrite or the index of an unlogged table, but the kernel counts what a process
 * writes to files.  That takes a system call, so it is counted only from the first check of a transaction.
 */
static uint64
count_file_bytes(void)
{
	struct rusage usage;

	if (getrusage(RUSAGE_SELF, &usage) != 0)
		return file_bytes;
	if (blocks_seen >= 0)
		file_bytes += (uint64) (usage.ru_oublock - blocks_seen) * KERNEL_BLOCK_SIZE;
	blocks_seen = usage.ru_oublock;
	return file_bytes;
}

/* The primary always counts.  A standby counts if the majority needs it.  Unknown room fails no statement. */
static PgraftRoomCount
count_here(const PgraftRooms *rooms)
{
	const PgraftRoomCount unknown = {.left = PGRAFT_ROOM_UNKNOWN};
	PgraftVoterRoom own = {.node_id = pgraft_node_id};

	if (!pgraft_measure_disk(&own.room))
		return unknown;
	if (!RecoveryInProgress())
		return pgraft_room_count(&own, 0, PGRAFT_RESERVE, PGRAFT_NO_GROWTH);
	for (int i = 0; i < rooms->n_voters; i++)
	{
		const PgraftVoterRoom *voter = &rooms->voters[i];

		if (voter->node_id != pgraft_node_id || voter->room.spare == PGRAFT_ROOM_UNKNOWN)
			continue;
		own.room.received = voter->room.received;
		own.room.replayed = voter->room.replayed;
		if (pgraft_room_is_needed(rooms, &own))
			return pgraft_room_count(&own, rooms->wal_end, PGRAFT_RESERVE, PGRAFT_NO_GROWTH);
	}
	return unknown;
}

/*
 * The image of a page that exists already needs no new room, and such a page is dirtied in shared buffers.  New pages
 * either bypass the buffers, as in an index build or a rewrite, or count as written when their file is extended.
 */
static uint64
new_page_bytes(const Counters *written)
{
	const uint64 unbuffered = written->images - Min(written->images, written->dirtied);

	return Min(written->images, unbuffered + written->tables);
}

bool
pgraft_use_overdraws(PgraftRoomCount *disk)
{
	const Counters written = counted_since(&base);
	const PgraftGrowth growth = {.wal = written.wal, .pages = new_page_bytes(&written)};
	PgraftRooms rooms;

	changes_data |= TransactionIdIsValid(MyProc->xid);
	replicated.total = changes_data ? Max(growth.wal, growth.pages) : 0;
	here.total = (changes_data ? Max(replicated.total, written.tables) : 0) + written.temporary;
	if (changes_data && count_file_bytes() > here.total)
		here.total = file_bytes;
	if (here.total == 0 || !pgraft_copy_rooms(&rooms))
		return false;

	/* The heartbeat lags behind this session's own WAL. */
	rooms.wal_end = Max(rooms.wal_end, XactLastRecEnd);
	*disk = count_here(&rooms);
	if (pgraft_room_is_overdrawn(&here, disk))
		return true;
	*disk = pgraft_room_of_standbys(&rooms, pgraft_node_id, PGRAFT_RESERVE, growth);
	return pgraft_room_is_overdrawn(&replicated, disk);
}
