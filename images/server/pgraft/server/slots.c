/*
 * slots.c
 *	  See slots.h.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "replication/slot.h"
#include "replication/walsender.h"
#include "replication/walsender_private.h"
#include "storage/spin.h"
#include "utils/timestamp.h"
#include "utils/wait_event.h"

#include "server/slots.h"
#include "server/wal_end.h"

#define PREFIX "pgraft_node_"

/* With the prefix, because a primary of an earlier version then drops the slot instead of keeping it for ever. */
#define CLONE_SUFFIX "_clone"

/* A member's slots: the one that it streams on, and the one that keeps what it would ask for next. */
#define KEPT_SUFFIX "_kept"
static const char *const member_suffixes[] = {"", KEPT_SUFFIX};

/* Time from creating a clone's slot to using it, and from the end of the copy until its server is heard as a member. */
#define CLONE_BEGINS_MS 10000
#define CLONE_JOINS_MS	(30 * 60 * 1000)

static void
name_with(const char *suffix, int32_t node_id, char *buf, size_t size)
{
	snprintf(buf, size, PREFIX "%d%s", node_id, suffix);
}

void
pgraft_slot_name(int32_t node_id, char *buf, size_t size)
{
	name_with("", node_id, buf, size);
}

bool
pgraft_slot_is_of_server(const char *name)
{
	return strncmp(name, PREFIX, strlen(PREFIX)) == 0;
}

typedef struct OwnSlot
{
	NameData name;
	int32_t clone_of; /* node id; 0: a member's slot */
	bool active;
	bool invalidated;
	bool unset; /* it has no position */
	TimestampTz inactive_since;
} OwnSlot;

static int32_t
clone_of(const char *name)
{
	char *rest;
	const long node_id = strtol(name + strlen(PREFIX), &rest, 10);

	return strcmp(rest, CLONE_SUFFIX) == 0 ? (int32_t) node_id : 0;
}

static bool
next_own_slot(int *from, OwnSlot *own)
{
	bool found = false;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	while (!found && *from < max_replication_slots)
	{
		ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[(*from)++];

		if (!slot->in_use || !pgraft_slot_is_of_server(NameStr(slot->data.name)))
			continue;
		own->name = slot->data.name;
		own->clone_of = clone_of(NameStr(own->name));
		SpinLockAcquire(&slot->mutex);
		own->active = slot->active_pid != 0;
		own->invalidated = slot->data.invalidated != RS_INVAL_NONE;
		own->unset = XLogRecPtrIsInvalid(slot->data.restart_lsn);
		own->inactive_since = slot->inactive_since;
		SpinLockRelease(&slot->mutex);
		found = true;
	}
	LWLockRelease(ReplicationSlotControlLock);
	return found;
}

static bool
is_of(const char *slot, const int32_t *node_ids, int n)
{
	char name[PGRAFT_SLOT_NAME_SIZE];

	for (int i = 0; i < n; i++)
		for (size_t k = 0; k < lengthof(member_suffixes); k++)
		{
			name_with(member_suffixes[k], node_ids[i], name, sizeof name);
			if (strcmp(slot, name) == 0)
				return true;
		}
	return false;
}

void
pgraft_slots_drop_except(const int32_t *node_ids, int n)
{
	OwnSlot slot;
	int from = 0;

	while (next_own_slot(&from, &slot))
		if (!slot.active && slot.clone_of == 0 && !is_of(NameStr(slot.name), node_ids, n))
			ReplicationSlotDrop(NameStr(slot.name), true);
}

void
pgraft_slots_drop_all(void)
{
	pgraft_slots_drop_except(NULL, 0);
}

/*
 * An invalidated slot retains no WAL, and in PostgreSQL 18 refuses a stream.  Drop it, so that it is recreated.  In 17
 * its member may be faster, and stream on it for good.  The slot has a position again once that stream has replied, and
 * is then made valid, or nothing would be retained when the member falls behind or goes away.
 */
static bool
is_usable(const char *name)
{
	ReplicationSlot *slot;
	bool unused = false;
	bool revived = false;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	slot = SearchNamedReplicationSlot(name, false);
	if (slot != NULL)
	{
		SpinLockAcquire(&slot->mutex);
		revived = slot->data.invalidated == RS_INVAL_WAL_REMOVED && slot->active_pid != 0 &&
				  !XLogRecPtrIsInvalid(slot->data.restart_lsn);
		if (revived)
		{
			slot->data.invalidated = RS_INVAL_NONE;
			slot->just_dirtied = slot->dirty = true;
		}
		unused = slot->data.invalidated != RS_INVAL_NONE && slot->active_pid == 0;
		SpinLockRelease(&slot->mutex);
	}
	LWLockRelease(ReplicationSlotControlLock);
	if (revived)
		ReplicationSlotsComputeRequiredLSN();
	if (unused)
		ReplicationSlotDrop(name, true);
	return slot != NULL && !unused;
}

/* An ERROR would end the role worker, which has other duties.  Log it and clean up instead. */
static bool
create(const char *name)
{
	MemoryContext context = CurrentMemoryContext;
	volatile bool created = false;

	PG_TRY();
	{
		ReplicationSlotCreate(name, false, RS_PERSISTENT, false, false, false);
		ReplicationSlotRelease();
		created = true;
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(context);
		EmitErrorReport();
		FlushErrorState();
		LWLockReleaseAll();
		pgstat_report_wait_end();
	}
	PG_END_TRY();
	return created;
}

bool
pgraft_slots_create(const int32_t *node_ids, int n)
{
	char name[PGRAFT_SLOT_NAME_SIZE];

	/* The slots for streams come first, so that no failure with another slot keeps a member from streaming. */
	for (size_t k = 0; k < lengthof(member_suffixes); k++)
		for (int i = 0; i < n; i++)
		{
			name_with(member_suffixes[k], node_ids[i], name, sizeof name);
			if (!is_usable(name) && !create(name))
				return false;
		}
	return true;
}

/* Leaves a slot alone that is in use. */
static void
reserve(ReplicationSlot *slot, XLogRecPtr from, PgraftSlotMove move)
{
	SpinLockAcquire(&slot->mutex);
	if (slot->active_pid == 0 && slot->data.invalidated == RS_INVAL_NONE && slot->data.restart_lsn != from &&
		(XLogRecPtrIsInvalid(slot->data.restart_lsn) || move == PGRAFT_SLOT_EITHER_WAY ||
		 (move == PGRAFT_SLOT_FORWARD && slot->data.restart_lsn < from)))
	{
		slot->data.restart_lsn = from;
		slot->just_dirtied = true;
		slot->dirty = true;
	}
	SpinLockRelease(&slot->mutex);
}

/*
 * Like ReplicationSlotReserveWal(), but without acquiring the slots, because their standbys may connect at any moment.
 * A concurrent checkpoint may still remove the oldest of that WAL.
 */
static void
reserve_named(const char *name, XLogRecPtr from, PgraftSlotMove move)
{
	ReplicationSlot *slot;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	slot = SearchNamedReplicationSlot(name, false);
	if (slot != NULL)
		reserve(slot, from, move);
	LWLockRelease(ReplicationSlotControlLock);
}

static void
reserve_all(const int32_t *node_ids, int n, XLogRecPtr from, PgraftSlotMove move)
{
	char name[PGRAFT_SLOT_NAME_SIZE];

	for (int i = 0; i < n; i++)
		for (size_t k = 0; k < lengthof(member_suffixes); k++)
		{
			name_with(member_suffixes[k], node_ids[i], name, sizeof name);
			reserve_named(name, from, move);
		}

	/* Also if no slot has moved, to end what pgraft_slots_resume() retains without one. */
	ReplicationSlotsComputeRequiredLSN();
}

void
pgraft_slots_reserve(const int32_t *node_ids, int n)
{
	reserve_all(node_ids, n, GetRedoRecPtr(), PGRAFT_SLOT_IF_UNSET);
}

/* PostgreSQL takes the lowest slot as proof that WAL exists from there, when it makes a copy of a logical slot. */
void
pgraft_slots_keep(const int32_t *node_ids, int n, uint64_t from, PgraftSlotMove move)
{
	const XLogRecPtr begin = pgraft_wal_begin();

	if (!XLogRecPtrIsInvalid(begin))
		reserve_all(node_ids, n, Max(from, begin), move);
}

bool
pgraft_slots_lack_position(void)
{
	OwnSlot slot;
	int from = 0;

	while (next_own_slot(&from, &slot))
		if (slot.unset)
			return true;
	return false;
}

static void
release_rows(ReplicationSlot *slot)
{
	SpinLockAcquire(&slot->mutex);
	if (slot->active_pid == 0)
	{
		slot->data.xmin = slot->effective_xmin = InvalidTransactionId;
		slot->data.catalog_xmin = slot->effective_catalog_xmin = InvalidTransactionId;
		slot->just_dirtied = slot->dirty = true;
	}
	SpinLockRelease(&slot->mutex);
}

void
pgraft_slots_resume(void)
{
	const XLogRecPtr begin = pgraft_wal_begin();

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (int i = 0; i < max_replication_slots; i++)
	{
		ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];
		const char *name = NameStr(slot->data.name);

		if (!slot->in_use || !pgraft_slot_is_of_server(name) || clone_of(name) != 0)
			continue;
		release_rows(slot);
		reserve(slot, begin, PGRAFT_SLOT_FORWARD);
	}
	LWLockRelease(ReplicationSlotControlLock);
	ReplicationSlotsComputeRequiredXmin(false);
	ReplicationSlotsComputeRequiredLSN();

	/*
	 * Rewound or cloned data has no slots yet, and creating them now would delay its first confirmation.  The slots of a
	 * former primary are past its WAL queue, and a restartpoint removes WAL that is not archived.
	 */
	if (!XLogRecPtrIsInvalid(begin))
		XLogSetReplicationSlotMinimumLSN(begin);
}

static pid_t
slot_user(int32_t node_id)
{
	char name[PGRAFT_SLOT_NAME_SIZE];
	ReplicationSlot *slot;
	pid_t pid = 0;

	pgraft_slot_name(node_id, name, sizeof name);
	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	slot = SearchNamedReplicationSlot(name, false);
	if (slot != NULL)
	{
		SpinLockAcquire(&slot->mutex);
		pid = slot->active_pid;
		SpinLockRelease(&slot->mutex);
	}
	LWLockRelease(ReplicationSlotControlLock);
	return pid;
}

/* What the stream on the member's slot has confirmed; 0 if there is none, or it has not replied yet. */
static XLogRecPtr
confirmed_by(int32_t node_id)
{
	pid_t pid = slot_user(node_id);
	XLogRecPtr confirmed = InvalidXLogRecPtr;

	for (int i = 0; pid != 0 && i < max_wal_senders && XLogRecPtrIsInvalid(confirmed); i++)
	{
		WalSnd *walsender = &WalSndCtl->walsnds[i];

		SpinLockAcquire(&walsender->mutex);
		if (walsender->pid == pid)
			confirmed = walsender->flush;
		SpinLockRelease(&walsender->mutex);
	}
	return confirmed;
}

int64_t
pgraft_slot_lag(int32_t node_id, uint64_t flushed)
{
	const XLogRecPtr confirmed = confirmed_by(node_id);

	if (XLogRecPtrIsInvalid(confirmed))
		return -1;
	return flushed > confirmed ? (int64_t) (flushed - confirmed) : 0;
}

/* 0 if the slot is missing or has no position. */
static XLogRecPtr
position_of(const char *name)
{
	ReplicationSlot *slot;
	XLogRecPtr position = InvalidXLogRecPtr;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	slot = SearchNamedReplicationSlot(name, false);
	if (slot != NULL)
	{
		SpinLockAcquire(&slot->mutex);
		position = slot->data.restart_lsn;
		SpinLockRelease(&slot->mutex);
	}
	LWLockRelease(ReplicationSlotControlLock);
	return position;
}

/*
 * Only a stream's reply counts.  The position of an idle slot may lie in a record that a crash has cut off, and this
 * timeline has other WAL there.
 */
void
pgraft_slots_release_confirmed(const int32_t *node_ids, int n)
{
	char name[PGRAFT_SLOT_NAME_SIZE];

	for (int i = 0; i < n; i++)
	{
		const XLogRecPtr confirmed = confirmed_by(node_ids[i]);
		XLogRecPtr needed;

		name_with(KEPT_SUFFIX, node_ids[i], name, sizeof name);
		if (XLogRecPtrIsInvalid(confirmed) ||
			(confirmed - 1) / wal_segment_size <= position_of(name) / wal_segment_size)
			continue;
		needed = pgraft_wal_needed_after(confirmed);
		if (XLogRecPtrIsInvalid(needed))
			continue;
		reserve_named(name, needed, PGRAFT_SLOT_FORWARD);
		ReplicationSlotsComputeRequiredLSN();
	}
}

static bool
is_reachable(const PgraftRaftStatus *raft, int32_t node_id)
{
	for (int i = 0; i < raft->n_peers; i++)
		if (raft->peers[i].node_id == node_id)
			return raft->peers[i].reachable;
	return false;
}

/* A member's own slot retains its WAL from its first reply on, which is also when it has a lag. */
static bool
clone_needs(const OwnSlot *slot, const PgraftRaftStatus *raft)
{
	const int patience = raft == NULL ? CLONE_BEGINS_MS : CLONE_JOINS_MS;

	if (slot->invalidated || pgraft_slot_lag(slot->clone_of, 0) >= 0)
		return false;
	return (raft != NULL && is_reachable(raft, slot->clone_of)) ||
		   !TimestampDifferenceExceeds(slot->inactive_since, GetCurrentTimestamp(), patience);
}

void
pgraft_slots_drop_of_clones(const PgraftRaftStatus *raft)
{
	OwnSlot slot;
	int from = 0;

	while (next_own_slot(&from, &slot))
		if (!slot.active && slot.clone_of != 0 && !clone_needs(&slot, raft))
			ReplicationSlotDrop(NameStr(slot.name), true);
}
