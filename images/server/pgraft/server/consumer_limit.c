/*
 * consumer_limit.c
 *	  See consumer_limit.h.
 */
#include "postgres.h"

#include <signal.h>

#include "catalog/objectaccess.h"
#include "executor/executor.h"
#include "libpq/auth.h"
#include "libpq/libpq.h"
#include "libpq/protocol.h"
#include "miscadmin.h"
#include "replication/slot.h"
#include "replication/walsender.h"
#include "storage/lock.h"
#include "storage/proc.h"
#include "utils/acl.h"
#include "utils/fmgroids.h"

#include "net/clock.h"
#include "server/consumer_gate.h"
#include "server/consumer_limit.h"
#include "server/latch_wait.h"
#include "server/settings.h"
#include "server/shared.h"
#include "server/slots.h"

/* How long a member's login waits for the consumer that it has ended, and how often it checks. */
#define YIELD_TIMEOUT_MS 1000
#define YIELD_POLL_MS	 10

/* The last field of an advisory lock's tag.  SQL uses 1 and 2. */
#define CREATION_LOCK 0x7067

typedef struct Senders
{
	int used; /* includes logins that have not authenticated */
	int own;
	int consumers;
	PGPROC *youngest; /* the consumer with the highest pid */
} Senders;

static ClientAuthentication_hook_type previous_authentication_hook;
static object_access_hook_type previous_access_hook;
static ExecutorRun_hook_type previous_run_hook;

/* The session's output methods with one of them wrapped, and the originals. */
static PQcommMethods methods;
static const PQcommMethods *original_methods;

/* The query that runs next may create slots. */
static bool creating;

/* The names of the slots that are not the cluster's, in the order in which PostgreSQL allocates them. */
static List *
consumer_slots(void)
{
	List *names = NIL;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (int i = 0; i < max_replication_slots; i++)
	{
		const ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];
		const char *name = NameStr(slot->data.name);

		if (slot->in_use && !pgraft_slot_is_of_server(name) && strcmp(name, PGRAFT_MAJORITY_SLOT) != 0)
			names = lappend(names, makeString(pstrdup(name)));
	}
	LWLockRelease(ReplicationSlotControlLock);
	return names;
}

static void
refuse_slot(const char *name)
{
	ereport(ERROR, errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
			errmsg("cannot create replication slot \"%s\": all %d slots for consumers are in use", name,
				   pgraft_max_consumers),
			errhint("Drop a slot, or raise the cluster's setting maxConsumers."));
}

static bool
is_used_by_another(const char *name)
{
	const ReplicationSlot *slot = SearchNamedReplicationSlot(name, true);

	return slot == NULL || (slot->active_pid != 0 && slot->active_pid != MyProcPid);
}

/* Drops the last of the new slots until the rest fit.  One that a replication command still has is left to put(). */
static void
refuse_new_slots(const List *before)
{
	const List *after = consumer_slots();
	int excess = list_length(after) - pgraft_max_consumers;
	const char *dropped = NULL;

	for (int i = list_length(after) - 1; i >= 0 && excess > 0; i--)
	{
		const String *name = list_nth(after, i);

		if (list_member(before, name) || is_used_by_another(name->sval))
			continue;
		ReplicationSlotDrop(name->sval, true);
		dropped = name->sval;
		excess--;
	}
	if (dropped != NULL)
		refuse_slot(dropped);
}

/* One query may create any number of slots, which stay if it fails.  The lock keeps other queries' slots out of those. */
static void
run_query(QueryDesc *query, ScanDirection direction, uint64 count, bool once)
{
	const ExecutorRun_hook_type run = previous_run_hook ? previous_run_hook : standard_ExecutorRun;
	MemoryContext context = CurrentMemoryContext;
	const List *before;
	LOCKTAG lock;

	if (!creating)
	{
		run(query, direction, count, once);
		return;
	}
	creating = false;
	SET_LOCKTAG_ADVISORY(lock, InvalidOid, 0, 0, CREATION_LOCK);
	(void) LockAcquire(&lock, ExclusiveLock, false, false);
	before = consumer_slots();
	PG_TRY();
	{
		run(query, direction, count, once);
	}
	PG_CATCH();
	{
		/* PostgreSQL raises its errors under the lock that a drop needs. */
		MemoryContextSwitchTo(context);
		LWLockReleaseAll();
		if (MyReplicationSlot != NULL)
			ReplicationSlotRelease();
		refuse_new_slots(before);
		PG_RE_THROW();
	}
	PG_END_TRY();
	refuse_new_slots(before);
	(void) LockRelease(&lock, ExclusiveLock, false);
}

static void
check_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
	if (previous_access_hook)
		previous_access_hook(access, class_id, object_id, sub_id, arg);
	if (access == OAT_FUNCTION_EXECUTE)
		creating |= pgraft_creates_logical_slot(object_id) || object_id == F_PG_CREATE_PHYSICAL_REPLICATION_SLOT ||
					object_id == F_PG_COPY_PHYSICAL_REPLICATION_SLOT_NAME_NAME ||
					object_id == F_PG_COPY_PHYSICAL_REPLICATION_SLOT_NAME_NAME_BOOL;
}

/* Of the replication commands, only CREATE_REPLICATION_SLOT describes a row while it has a slot. */
static int
put(char type, const char *bytes, size_t length)
{
	if (type == PqMsg_RowDescription && MyReplicationSlot != NULL &&
		list_length(consumer_slots()) > pgraft_max_consumers)
	{
		const NameData name = MyReplicationSlot->data.name;

		ReplicationSlotDropAcquired();
		refuse_slot(NameStr(name));
	}
	return original_methods->putmessage(type, bytes, length);
}

static Senders
count_senders(Oid own_role)
{
	Senders senders = {0};

	for (ProcNumber i = 0; i < MaxBackends; i++)
	{
		PGPROC *proc = GetPGProcByNumber(i);

		if (proc->procgloballist != &ProcGlobal->walsenderFreeProcs || proc->pid == 0)
			continue;
		senders.used++;
		if (!OidIsValid(proc->roleId))
			continue;
		if (proc->roleId == own_role)
			senders.own++;
		else
		{
			senders.consumers++;
			if (senders.youngest == NULL || proc->pid > senders.youngest->pid)
				senders.youngest = proc;
		}
	}
	return senders;
}

/* Every other member streams from this server, and nothing else of the cluster is connected, such as a clone. */
static bool
members_are_served(const Senders *senders)
{
	PgraftRaftStatus raft;

	pgraft_copy_raft(&raft);
	for (int i = 0; i < raft.n_peers; i++)
		if (raft.peers[i].node_id != pgraft_node_id && pgraft_slot_lag(raft.peers[i].node_id, 0) < 0)
			return false;
	return senders->own == raft.n_peers - 1;
}

/* Without a free sender, PostgreSQL refuses a member before any hook runs.  So the last one stays free while one may come. */
static void
admit_consumer(const Senders *senders)
{
	if (senders->consumers > pgraft_max_consumers)
		ereport(FATAL, errcode(ERRCODE_TOO_MANY_CONNECTIONS),
				errmsg("all %d replication connections for consumers are in use", pgraft_max_consumers),
				errhint("Stop a consumer, or raise the cluster's setting maxConsumers."));
	if (senders->used >= max_wal_senders && !members_are_served(senders))
		ereport(FATAL, errcode(ERRCODE_TOO_MANY_CONNECTIONS),
				errmsg("the last replication connection is kept for the servers of the cluster"),
				errhint("Stop a consumer, or declare the cluster's setting maxConsumers."));
}

/* A clone's second connection follows at once, and other members may be waiting. */
static void
keep_sender_free(const Senders *senders)
{
	const int64_t deadline = pgraft_now_ms() + YIELD_TIMEOUT_MS;
	const pid_t pid = senders->youngest == NULL ? 0 : senders->youngest->pid;

	if (senders->used < max_wal_senders || pid == 0)
		return;
	ereport(LOG, errmsg("pgraft: ending the replication connection of process %d: the servers need its sender", pid),
			errhint("Declare the cluster's setting maxConsumers."));
	(void) kill(pid, SIGTERM);
	while (senders->youngest->pid == pid && pgraft_now_ms() < deadline)
		pgraft_latch_wait("PgraftSenderYield", YIELD_POLL_MS);
}

static void
check_login(Port *port, int status)
{
	Oid own_role;
	Senders senders;

	if (previous_authentication_hook)
		previous_authentication_hook(port, status);
	if (status != STATUS_OK || !am_walsender)
		return;
	/* PostgreSQL sets this a moment later.  Of two logins at once, one at least has to count the other. */
	MyProc->roleId = get_role_oid(port->user_name, true);
	pg_memory_barrier();
	own_role = get_role_oid(pgraft_replication_user, true);
	senders = count_senders(own_role);
	if (MyProc->roleId == own_role)
	{
		keep_sender_free(&senders);
		return;
	}
	admit_consumer(&senders);
	original_methods = PqCommMethods;
	methods = *original_methods;
	methods.putmessage = put;
	PqCommMethods = &methods;
}

void
pgraft_consumer_limit_install(void)
{
	previous_authentication_hook = ClientAuthentication_hook;
	ClientAuthentication_hook = check_login;
	previous_access_hook = object_access_hook;
	object_access_hook = check_access;
	previous_run_hook = ExecutorRun_hook;
	ExecutorRun_hook = run_query;
}
