/*
 * settings.c
 *	  See settings.h.
 *
 * If the configuration file has an invalid value for a custom setting, PostgreSQL only warns when the module defines
 * it, and uses the default.  A member must not start with the wrong identity or timeout, so each definition checks that
 * the configured value was accepted.
 */
#include "postgres.h"

#include <arpa/inet.h>
#include <limits.h>

#include "core/flow_control.h"
#include "core/types.h"
#include "miscadmin.h"
#include "utils/guc.h"
#include "utils/guc_tables.h"

#include "net/consensus/consensus.h"
#include "server/network_setting.h"
#include "server/pause_setting.h"
#include "server/preference_settings.h"
#include "server/room_setting.h"
#include "server/settings.h"
#include "server/sync_setting.h"

/* ALTER SYSTEM would override the configuration file that the entry point writes at each start. */
#define SETTING_FLAGS GUC_DISALLOW_IN_AUTO_FILE

char *pgraft_name;
int pgraft_node_id;
char *pgraft_listen_address;
char *pgraft_advertise_address;
char *pgraft_health_address;
char *pgraft_initial_cluster;
char *pgraft_data_dir;
char *pgraft_key_file;
char *pgraft_links_file;
bool pgraft_confirm_membership;
bool pgraft_logical_replication;
bool pgraft_report_replica;
int pgraft_max_consumers;
int pgraft_election_timeout;
int pgraft_heartbeat_interval;
int pgraft_snapshot_threshold;
int pgraft_trailing_entries;
int pgraft_replay_target;
char *pgraft_replication_user;
char *pgraft_replication_passfile;
int pgraft_sync_generation;

static char *follow_term; /* set only by WAL receivers, see stream.c */

static bool
check_name(char **value, void **extra, GucSource source)
{
	if (**value == '\0' || pgraft_name_valid(*value))
		return true;
	GUC_check_errdetail("A name has 1 to %d letters, digits, \"-\" and \"_\", and begins with a letter.",
						PGRAFT_NAME_SIZE - 1);
	return false;
}

static bool
check_address(char **value, void **extra, GucSource source)
{
	char host[PGRAFT_ADDRESS_SIZE];
	char why[256];
	uint16_t port;

	if (**value == '\0' || pgraft_address_parse(*value, host, sizeof host, &port, why, sizeof why))
		return true;
	GUC_check_errdetail("%s", why);
	return false;
}

/* The listener needs a local address.  A host name could resolve to another machine, or not resolve yet. */
static bool
check_listen_address(char **value, void **extra, GucSource source)
{
	char host[PGRAFT_ADDRESS_SIZE];
	char why[256];
	uint16_t port;
	struct in_addr address;

	if (pgraft_address_parse(*value, host, sizeof host, &port, why, sizeof why))
	{
		if (inet_pton(AF_INET, host, &address) == 1)
			return true;
		snprintf(why, sizeof why,
				 "A server listens on an IPv4 address, 0.0.0.0 for all of this machine, not on a name.");
	}
	GUC_check_errdetail("%s", why);
	return false;
}

static bool
check_health_address(char **value, void **extra, GucSource source)
{
	return **value == '\0' || check_listen_address(value, extra, source);
}

static bool
check_cluster(char **value, void **extra, GucSource source)
{
	PgraftClusterSpec spec;
	char why[256];

	if (pgraft_spec_parse(*value, &spec, why, sizeof why))
		return true;
	GUC_check_errdetail("%s", why);
	return false;
}

static bool
check_path(char **value, void **extra, GucSource source)
{
	if (**value == '/' && strlen(*value) < 700)
		return true;
	GUC_check_errdetail("It has to be an absolute path of less than 700 bytes.");
	return false;
}

static bool
check_optional_path(char **value, void **extra, GucSource source)
{
	return **value == '\0' || check_path(value, extra, source);
}

/* FATAL if a value was configured but PostgreSQL fell back to the default. */
static void
require_accepted(const char *name, const char *given)
{
	struct config_generic *setting = find_option(name, false, true, ERROR);

	if (given != NULL && setting->source == PGC_S_DEFAULT)
		ereport(FATAL, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("invalid value for parameter \"%s\": \"%s\"", name, given),
				errhint("The warning above says why. Correct the setting in postgresql.conf."));
}

/* A copy of the configured value of a setting that is not defined yet; NULL if there is none. */
static char *
text_before(const char *name)
{
	const char *text = GetConfigOption(name, true, false);

	return text == NULL ? NULL : pstrdup(text);
}

static void
define_string(const char *name, const char *description, char **variable, const char *boot, GucStringCheckHook check)
{
	char *given = text_before(name);

	DefineCustomStringVariable(name, description, NULL, variable, boot, PGC_POSTMASTER, SETTING_FLAGS, check, NULL,
							   NULL);
	require_accepted(name, given);
}

static void
define_int(const char *name, const char *description, int *variable, int boot, int min, int max, int flags)
{
	char *given = text_before(name);

	DefineCustomIntVariable(name, description, NULL, variable, boot, min, max, PGC_POSTMASTER, flags | SETTING_FLAGS,
							NULL, NULL, NULL);
	require_accepted(name, given);
}

static void
define_flag(const char *name, const char *description, bool *variable)
{
	char *given = text_before(name);

	DefineCustomBoolVariable(name, description, NULL, variable, false, PGC_POSTMASTER, SETTING_FLAGS, NULL, NULL, NULL);
	require_accepted(name, given);
}

/* The only user setting that a reload can change, for example during a long import. */
static void
define_replay_target(void)
{
	char *given = text_before("pgraft.replay_target");

	DefineCustomIntVariable("pgraft.replay_target", "How long a standby may need to replay what it has.",
							"Clients that write faster wait. 0: they never do.", &pgraft_replay_target,
							PGRAFT_REPLAY_TARGET_MS, 0, 60000, PGC_SIGHUP, GUC_UNIT_MS | SETTING_FLAGS, NULL, NULL,
							NULL);
	require_accepted("pgraft.replay_target", given);
}

static void
define_internal(void)
{
	DefineCustomIntVariable("pgraft.sync_generation", "Generation of the settings in pgraft's include file.", NULL,
							&pgraft_sync_generation, 0, 0, INT_MAX, PGC_SIGHUP, GUC_NO_SHOW_ALL | SETTING_FLAGS, NULL,
							pgraft_sync_generation_assign, NULL);
	DefineCustomStringVariable("pgraft.follow_term", "Term of the promotion that a WAL receiver follows.", NULL,
							   &follow_term, "", PGC_BACKEND, GUC_NO_SHOW_ALL, NULL, NULL, NULL);
}

void
pgraft_parsed_cluster(PgraftClusterSpec *spec)
{
	char why[256];

	if (!pgraft_spec_parse(pgraft_initial_cluster, spec, why, sizeof why))
		elog(FATAL, "pgraft.initial_cluster: %s", why);
}

static int
position_in(const PgraftClusterSpec *spec)
{
	for (int i = 0; i < spec->n; i++)
		if (strcmp(spec->nodes[i].name, pgraft_name) == 0)
			return i + 1;
	return 0;
}

static void
refuse_for(const char *message, const char *why, const char *hint)
{
	ereport(FATAL, errcode(ERRCODE_CONFIG_FILE_ERROR), errmsg("%s", message), errdetail("%s", why),
			errhint("%s", hint));
}

static void
refuse(const char *message, const char *hint)
{
	ereport(FATAL, errcode(ERRCODE_CONFIG_FILE_ERROR), errmsg("%s", message), errhint("%s", hint));
}

static void
check_identity(void)
{
	PgraftClusterSpec spec;
	int position;

	if (pgraft_name[0] == '\0')
		refuse("pgraft.name is not set", "Give this server its name, for example pgraft.name = 'primary'.");
	pgraft_parsed_cluster(&spec);
	position = position_in(&spec);
	if (spec.n > 0 && position == 0)
		refuse(psprintf("pgraft.initial_cluster does not name this server, \"%s\"", pgraft_name),
			   "Add it as name=host:port, or correct pgraft.name.");
	if (pgraft_node_id == 0)
		pgraft_node_id = position == 0 ? 1 : position;
	if (position != 0 && position != pgraft_node_id)
		refuse(psprintf("pgraft.node_id is %d, but \"%s\" is number %d in pgraft.initial_cluster", pgraft_node_id,
						pgraft_name, position),
			   "Node i is the i-th of pgraft.initial_cluster.");
	if (pgraft_advertise_address[0] == '\0')
		pgraft_advertise_address = position == 0 ? pgraft_listen_address : pstrdup(spec.nodes[position - 1].address);
	if (position != 0 && strcmp(pgraft_advertise_address, spec.nodes[position - 1].address) != 0)
		refuse(psprintf("pgraft.advertise_address is \"%s\", but pgraft.initial_cluster has \"%s\" for this server",
						pgraft_advertise_address, spec.nodes[position - 1].address),
			   "Both have to be the address that the other members dial.");
}

/* Minimum number of heartbeats per election timeout, which is also the duration of the leader's lease. */
#define MIN_HEARTBEATS 4

static void
check_times(void)
{
	int timeout = pgraft_election_timeout;
	int interval = pgraft_heartbeat_interval;

	if (interval % 10 != 0)
		refuse_for(psprintf("pgraft.heartbeat_interval is %d ms, which is not a multiple of 10 ms", interval),
				   "Heartbeats are sent at ticks of a clock that comes every 10 ms.",
				   psprintf("Set it to %d ms.", Max(10, (interval + 5) / 10 * 10)));
	if (timeout < MIN_HEARTBEATS * interval)
		refuse_for(
			psprintf("pgraft.election_timeout (%d ms) is less than four times pgraft.heartbeat_interval (%d ms)",
					 timeout, interval),
			"A few lost heartbeats must neither look like a dead leader nor let the lease of the leader run out.",
			psprintf("Set pgraft.election_timeout to %d ms or more, or pgraft.heartbeat_interval to %d ms or less.",
					 MIN_HEARTBEATS * interval, timeout / MIN_HEARTBEATS / 10 * 10));
}

void
pgraft_define_settings(void)
{
	define_string("pgraft.name", "Name of this server in the cluster.", &pgraft_name, "", check_name);
	define_int("pgraft.node_id", "Id of this server; 0 takes its place in pgraft.initial_cluster.", &pgraft_node_id, 0,
			   0, PGRAFT_MAX_NODES, 0);
	define_string("pgraft.listen_address", "Address and port on which Raft listens.", &pgraft_listen_address,
				  "0.0.0.0:7001", check_listen_address);
	define_string("pgraft.advertise_address", "Address and port under which the other members reach this server.",
				  &pgraft_advertise_address, "", check_address);
	define_string("pgraft.health_address", "Address and port at which this server answers over HTTP; empty: nowhere.",
				  &pgraft_health_address, "", check_health_address);
	define_string("pgraft.initial_cluster", "Members of a new cluster: name=host:port, separated by commas.",
				  &pgraft_initial_cluster, "", check_cluster);
	define_string("pgraft.data_dir", "Directory of the Raft state.", &pgraft_data_dir, "/var/lib/postgresql/pgraft",
				  check_path);
	define_string("pgraft.key_file", "File with the key, or two, that members prove to each other, in hex.",
				  &pgraft_key_file, "/var/lib/postgresql/cluster/raft.key", check_path);
	define_string("pgraft.links_file",
				  "File that says how far members use TLS: accept, dial or require; empty: accept.", &pgraft_links_file,
				  "", check_optional_path);
	define_flag("pgraft.confirm_membership", "Refuses applications unless this server has lately heard from a leader.",
				&pgraft_confirm_membership);
	define_flag("pgraft.logical_replication", "Keeps logical failover slots through a change of the primary.",
				&pgraft_logical_replication);
	define_flag("pgraft.report_replica", "Asks for no vote, and lets queries outlast a change of the primary.",
				&pgraft_report_replica);
	define_int("pgraft.max_consumers", "Slots, and replication connections, that others than the servers may have.",
			   &pgraft_max_consumers, 20, 1, 1000, 0);
	define_int("pgraft.election_timeout", "Silence of the leader after which a follower stands for election.",
			   &pgraft_election_timeout, PGRAFT_ELECTION_TIMEOUT_MS, 100, 60000, GUC_UNIT_MS);
	define_int("pgraft.heartbeat_interval", "Time between a leader's heartbeats.", &pgraft_heartbeat_interval,
			   PGRAFT_HEARTBEAT_INTERVAL_MS, 10, 10000, GUC_UNIT_MS);
	define_int("pgraft.snapshot_threshold", "Entries in the Raft log before a snapshot is taken.",
			   &pgraft_snapshot_threshold, PGRAFT_SNAPSHOT_THRESHOLD, 16, 1000000, 0);
	define_int("pgraft.trailing_entries", "Entries kept behind a snapshot for members that lag.",
			   &pgraft_trailing_entries, PGRAFT_TRAILING_ENTRIES, 16, 1000000, 0);
	define_replay_target();
	define_string("pgraft.replication_user", "Role with which standbys connect to the primary.",
				  &pgraft_replication_user, "pgraft_replication", check_name);
	define_string("pgraft.replication_passfile", "Password file of that role.", &pgraft_replication_passfile,
				  "/var/lib/postgresql/cluster/replication.pgpass", check_path);
	define_internal();
	pgraft_define_network_setting();
	pgraft_define_pause_setting();
	pgraft_define_preference_settings();
	pgraft_define_room_setting();
	MarkGUCPrefixReserved("pgraft");
	check_identity();
	check_times();
}
