/*
 * group.c
 *	  See group.h.
 */
#include "net/raft/group.h"

#include <stdio.h>
#include <string.h>

#include "net/config.h"
#include "net/raft/formation.h"
#include "net/raft/log.h"
#include "net/raft/mark_file.h"
#include "net/raft/raft_node.h"
#include "net/raft/succession.h"
#include "net/raft/truncation.h"

#define WAS_FORMED \
	"this server was a member of a Raft group before, so that it must not form one by itself: it waits to be added " \
	"to one"

static PgraftFormation files;
static PgraftFormed formed;
static PgraftFormationState found; /* at startup */
static uint64_t recovery_term;	   /* form a new group from local data, above this term; 0: no recovery */
static bool recovering;
static uv_loop_t *loop;
static struct raft_uv_transport *transport;
static struct raft_fsm *fsm;

/* The replayed log makes this server its only voter.  That is stale: it has to be added again, and must not lead. */
static void
stuck_joining(void)
{
	pgraft_group_discard();
	pgraft_config->hooks.fatal(
		"this server was stopped while it joined its cluster: it starts over, and waits to be added");
}

void
pgraft_group_distrust(const char *why)
{
	pgraft_config->hooks.lost(why);
	pgraft_fatal("trust the Raft state", why);
}

static void
init_raft(void)
{
	PgraftIo *layer = pgraft_raft_layer();

	layer->joining = formed.joining;
	layer->stuck_joining = stuck_joining;
	layer->untrusted = pgraft_group_distrust;
	pgraft_raft_init(loop, files.raft_dir, transport, fsm);
}

static void
run_raft(void)
{
	pgraft_log_start();
	pgraft_raft_start();
}

/* Writes the first configuration: the nodes of `spec`, or only this server if it is empty. */
static void
bootstrap(const PgraftClusterSpec *spec)
{
	struct raft_configuration configuration;
	int rc = 0;

	raft_configuration_init(&configuration);
	if (spec->n == 0)
		rc = raft_configuration_add(&configuration, (raft_id) pgraft_config->self.node_id, pgraft_config->self.address,
									RAFT_VOTER);
	for (int i = 0; i < spec->n && rc == 0; i++)
		if (spec->nodes[i].name[0] != '\0')
			rc = raft_configuration_add(&configuration, (raft_id) i + 1, spec->nodes[i].address, RAFT_VOTER);
	if (rc == 0)
		rc = raft_bootstrap(pgraft_raft(), &configuration);
	raft_configuration_close(&configuration);
	if (rc != 0)
		pgraft_fatal("form the Raft group", raft_errmsg(pgraft_raft()));
}

static void
begin_promises(void)
{
	pgraft_expect("note what is promised", pgraft_promises_begin(&pgraft_raft_layer()->promises, files.promised_path));
	formed.promises = true;
}

static void
form(const PgraftClusterSpec *spec)
{
	formed.node_id = pgraft_config->self.node_id;
	pgraft_expect("make the Raft directory", pgraft_formation_begin(&files));
	begin_promises();
	init_raft();
	bootstrap(spec);
	pgraft_expect("record the formation of the Raft group", pgraft_formation_commit(&files, &formed));
	pgraft_expect("use up the formation token", pgraft_formation_consume(&files));
	pgraft_logf(spec->n > 0 ? "Raft group formed from pgraft.initial_cluster" : "Raft group of one member formed");
	run_raft();
}

/* An interrupted recovery starts over. That is safe, because nothing acts on the new group before it completes. */
static void
recover(uint64_t term)
{
	static const PgraftClusterSpec alone;
	const int n = pgraft_config->n_recover_entries;

	if (n > 0 && pgraft_config->recover_entries[n - 1].term > term)
		term = pgraft_config->recover_entries[n - 1].term;
	pgraft_logf("forms a Raft group of this server alone from its data, in terms above %llu",
				(unsigned long long) term);

	/* Set the id now, so that servers of the old group are never mistaken for members. */
	formed = (PgraftFormed){0};
	if (!pgraft_group_new_id(formed.group_id))
		pgraft_fatal("name the new Raft group", "no random bytes");
	pgraft_raft_layer()->min_term = term + 1; /* in libraft's numbering */
	recovering = true;
	form(&alone);
}

void
pgraft_group_recovered(void)
{
	pgraft_succession_recovered(formed.group_id);
	pgraft_expect("note that the Raft group is recovered", pgraft_formation_recovered(&files));
	recovering = false;
}

bool
pgraft_group_is_recovering(void)
{
	return recovering;
}

/* State from an older version has no `promised` file. It is created from what libraft loads. */
static void
resume(void)
{
	const bool kept = formed.promises;

	/* Left over if the formation was interrupted at its end. */
	pgraft_expect("use up the formation token", pgraft_formation_consume(&files));
	if (!kept)
		begin_promises();
	pgraft_expect("repair an interrupted truncation of the Raft log",
				  pgraft_repair_truncation(files.raft_dir, pgraft_raft_layer()->promises.kept.last));
	init_raft();
	run_raft();
	pgraft_expect("remove the segments that a Raft snapshot has replaced",
				  pgraft_remove_segments_before(files.raft_dir, pgraft_raft_layer()->loaded_start));
	if (!kept)
		pgraft_expect("record that promises are kept", pgraft_formation_commit(&files, &formed));
}

/* `formed` is written after libraft has started and before it receives any message. */
void
pgraft_group_join(const PgraftMembershipNotice *invitation)
{
	formed = (PgraftFormed){.node_id = pgraft_config->self.node_id, .joined_at = invitation->index, .joining = true};
	strcpy(formed.group_id, invitation->group_id);
	pgraft_log_forget_group();
	pgraft_expect("make the Raft directory", pgraft_formation_begin(&files));
	pgraft_expect("use up the formation token", pgraft_formation_consume(&files));
	begin_promises();
	init_raft();
	run_raft();
	pgraft_expect("record the invitation to the Raft group", pgraft_formation_commit(&files, &formed));
	pgraft_logf("invited to a cluster: fetches its log");
}

static void
wait_to_be_added(void)
{
	pgraft_config->hooks.publish_state(pgraft_log_state());
	if (pgraft_is_superseded())
		pgraft_logf("a recovery has replaced this server's Raft group: it takes part in none, and cannot be added");
	else if (pgraft_formation_consumed(&files))
		pgraft_logf(WAS_FORMED);
	else
		pgraft_logf("no Raft state and no formation token: waiting for pgraft_init() or to be added to a cluster");
}

/* Startup needs trustworthy state, and an incarnation by which other servers can identify the local data. */
static bool
may_start(PgraftFormationState state, const char *why)
{
	char message[160];

	if (state == PGRAFT_FORMATION_UNKNOWN)
		pgraft_fatal("trust the Raft state", why);
	if (state == PGRAFT_FORMATION_LOST)
	{
		pgraft_config->hooks.lost(why);
		return false;
	}
	if (state == PGRAFT_FORMATION_INTACT && formed.node_id != pgraft_config->self.node_id)
	{
		snprintf(message, sizeof message, "it belongs to node %d, but pgraft.node_id is %d", formed.node_id,
				 pgraft_config->self.node_id);
		pgraft_fatal("use the Raft state", message);
	}
	if (state == PGRAFT_FORMATION_NONE && pgraft_config->self.incarnation[0] == '\0')
	{
		pgraft_logf("the data directory has no incarnation file: it cannot belong to a cluster");
		return false;
	}
	return true;
}

bool
pgraft_group_read(void)
{
	char why[1200] = "";

	if (!pgraft_formation_init(&files, pgraft_config->data_dir))
		pgraft_fatal("use pgraft.data_dir", "its path is too long");
	fsm = pgraft_log_init();
	pgraft_expect("clear the Raft state of a removed server", pgraft_formation_clear(&files));
	pgraft_succession_read(&files);
	if (pgraft_is_superseded())
		return true;
	if (!pgraft_formation_recovery(&files, &recovery_term, why, sizeof why))
		pgraft_fatal("recover from this server's data", why);
	found = pgraft_formation_read(&files, &formed, why, sizeof why);
	if (found == PGRAFT_FORMATION_INTACT && formed.promises &&
		!pgraft_promises_read(&pgraft_raft_layer()->promises, files.promised_path, why, sizeof why))
		found = PGRAFT_FORMATION_LOST;
	return recovery_term != 0 || may_start(found, why);
}

void
pgraft_group_begin(uv_loop_t *own_loop, struct raft_uv_transport *own_transport)
{
	const PgraftClusterSpec *initial = &pgraft_config->initial_cluster;

	loop = own_loop;
	transport = own_transport;
	if (recovery_term != 0)
		recover(recovery_term);
	else if (found == PGRAFT_FORMATION_INTACT)
		resume();
	else if (!pgraft_formation_consumed(&files) && pgraft_formation_has_token(&files) && initial->n > 0 &&
			 !pgraft_config->report_replica)
		form(initial);
	else
		wait_to_be_added();
}

bool
pgraft_group_form(char *err, size_t err_size)
{
	if (pgraft_raft_running())
		return true;
	if (pgraft_config->report_replica)
	{
		snprintf(err, err_size, "this server is a report replica: it waits to be added to a cluster");
		return false;
	}
	if (pgraft_formation_consumed(&files))
	{
		snprintf(err, err_size, "%s", WAS_FORMED);
		return false;
	}
	if (pgraft_config->self.incarnation[0] == '\0')
	{
		snprintf(err, err_size, "the data directory has no incarnation file");
		return false;
	}
	form(&pgraft_config->initial_cluster);
	return true;
}

void
pgraft_group_discard(void)
{
	pgraft_expect("note that this server has to be added again", pgraft_formation_discard(&files));
}

/* ---- group state ---- */

const char *
pgraft_group_id(void)
{
	return pgraft_raft_running() ? formed.group_id : "";
}

uint64_t
pgraft_group_joined_at(void)
{
	return formed.joined_at;
}

uint64_t
pgraft_group_known_index(void)
{
	uint64_t index = pgraft_raft_configuration_index();

	return index > formed.joined_at ? index : formed.joined_at;
}

bool
pgraft_group_is_certain(void)
{
	return pgraft_raft_running() && !pgraft_group_is_joining() && !pgraft_raft_configuration_pending() &&
		   pgraft_raft_configuration_index() > formed.joined_at;
}

bool
pgraft_group_is_joining(void)
{
	return pgraft_raft_layer()->joining;
}

bool
pgraft_group_new_id(char *group_id)
{
	uint8_t bytes[(PGRAFT_GROUP_SIZE - 1) / 2];

	if (!pgraft_config->crypto->random(bytes, sizeof bytes))
		return false;
	for (size_t i = 0; i < sizeof bytes; i++)
		snprintf(group_id + 2 * i, 3, "%02x", bytes[i]);
	return true;
}

static void
record(void)
{
	pgraft_expect("record what this server belongs to", pgraft_formation_commit(&files, &formed));
}

/* The entry that added this server is applied. Persist that before the server can vote. */
static void
finish_joining(void)
{
	formed.joining = false;
	record();
	pgraft_raft_layer()->joining = false;
	pgraft_logf("joined the cluster: the log is applied up to where it added this server");
}

void
pgraft_group_tick(void)
{
	const char *group_id = pgraft_log_state()->group_id;

	if (!pgraft_raft_running())
		return;
	if (pgraft_group_is_joining() && raft_last_applied(pgraft_raft()) >= formed.joined_at)
		finish_joining();
	if (formed.group_id[0] == '\0' && group_id[0] != '\0')
	{
		strcpy(formed.group_id, group_id);
		record();
	}
	if (formed.group_id[0] == '\0' || recovering)
		return;
	pgraft_succession_belong(formed.group_id);
	pgraft_mark_file_begin(loop, files.marks_path, formed.group_id);
}
