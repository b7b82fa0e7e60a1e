/*
 * consumer_limit.c
 *	  See consumer_limit.h.
 */
#include "postgres.h"

#include <signal.h>

#include "catalog/objectaccess.h"
#include "common/string.h"
#include "libpq/auth.h"
#include "libpq/libpq.h"
#include "libpq/protocol.h"
#include "miscadmin.h"
#include "replication/slot.h"
#include "replication/walsender.h"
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

/* The end of the application_name of a clone (node/data/primary.sh). */
#define CLONE_SUFFIX "_clone"

typedef struct Senders
{
	int used; /* includes logins that have not authenticated */
	int own;
	int consumers;
	PGPROC *youngest; /* the consumer with the highest pid */
} Senders;

static ClientAuthentication_hook_type previous_authentication_hook;
static object_access_hook_type previous_access_hook;

/* The session's output methods with one of them wrapped, and the originals. */
static PQcommMethods methods;
static const PQcommMethods *original_methods;

static int
count_consumer_slots(void)
{
	int count = 0;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (int i = 0; i < max_replication_slots; i++)
	{
		const ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];
		const char *name = NameStr(slot->data.name);

		if (slot->in_use && !pgraft_slot_is_of_server(name) && strcmp(name, PGRAFT_MAJORITY_SLOT) != 0)
			count++;
	}
	LWLockRelease(ReplicationSlotControlLock);
	return count;
}

static void
refuse_slot(void)
{
	ereport(ERROR, errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
			errmsg("all %d slots for consumers are in use", pgraft_max_consumers),
			errhint("Drop a slot, or raise the cluster's setting maxConsumers."));
}

static bool
creates_slot(Oid function)
{
	return pgraft_creates_logical_slot(function) || function == F_PG_CREATE_PHYSICAL_REPLICATION_SLOT ||
		   function == F_PG_COPY_PHYSICAL_REPLICATION_SLOT_NAME_NAME ||
		   function == F_PG_COPY_PHYSICAL_REPLICATION_SLOT_NAME_NAME_BOOL;
}

/* Once, before the query runs.  Afterwards nothing tells its slots from those of other sessions. */
static void
check_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
	if (previous_access_hook)
		previous_access_hook(access, class_id, object_id, sub_id, arg);
	if (access == OAT_FUNCTION_EXECUTE && creates_slot(object_id) && count_consumer_slots() >= pgraft_max_consumers)
		refuse_slot();
}

/* Of the replication commands, only CREATE_REPLICATION_SLOT describes a row while it has a slot. */
static int
put(char type, const char *bytes, size_t length)
{
	if (type == PqMsg_RowDescription && MyReplicationSlot != NULL && count_consumer_slots() > pgraft_max_consumers)
	{
		const NameData name = MyReplicationSlot->data.name;

		/* Only the release clears PROC_IN_LOGICAL_DECODING, with which snapshots ignore this session's writes. */
		ReplicationSlotRelease();
		ReplicationSlotDrop(NameStr(name), true);
		refuse_slot();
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

/* After this login of a server: a clone opens a second connection at once, and each other member needs one. */
static bool
servers_need_more(const Senders *senders, const Port *port)
{
	PgraftRaftStatus raft;

	if (!am_db_walsender && port->application_name != NULL && pg_str_endswith(port->application_name, CLONE_SUFFIX))
		return true;
	pgraft_copy_raft(&raft);
	return senders->own != raft.n_peers - 1;
}

static void
keep_sender_free(const Senders *senders, const Port *port)
{
	const int64_t deadline = pgraft_now_ms() + YIELD_TIMEOUT_MS;
	const pid_t pid = senders->youngest == NULL ? 0 : senders->youngest->pid;

	if (senders->used < max_wal_senders || pid == 0 || !servers_need_more(senders, port))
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
		keep_sender_free(&senders, port);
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
}
