/*
 * member.c
 *	  One member of a Raft group without PostgreSQL: net/ and core/ as they are, driven by lines on standard input.
 *
 *	  member <node id> <directory> <number of members> <election timeout ms>
 *
 *	  status					one line of JSON
 *	  report <term> <end LSN> [entries]
 *								this server's report of its data, with as many entries as fit if their number is not given
 *	  promote					leader: commit intent and record of a promotion, and serve it
 *	  retire					serve it no more, so that the leader makes no automatic repairs
 *	  add, standby, voter, remove <id>
 *								leader: change libraft's configuration, as bare as it is
 *	  transfer <id>				leader: transfer leadership
 *	  meet, forget <id>
 *	  invite <id> <index> <incarnation>
 *	  dismiss <id> <index> <group id>
 *								a notice of removal, whether or not it is true
 *	  move						announce that another process takes this one's place, and end
 *	  cut <id>					end the peer connections with it, at this end, while both live
 *	  misjudge <id>				take it, the leader, for dead
 *	  keys <letter> [letter]	prove and accept the key, or two, of these letters from now on
 *	  displace <id>				dial that id at the address of node 9
 *	  links <word>				write the links file, and reload it
 *
 * Node i listens on port 7000 + i of the loopback address.  Without an initial cluster (0 members) it waits to be added.  It begins with the keys
 * of the letters in the variable MEMBER_KEYS, or with that of "k", and with the links in MEMBER_LINKS.  With WITHOUT_NODE_1, the
 * initial cluster's first place is empty, and node 1 waits to be added.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include "core/peer_message.h"
#include "net/clock.h"
#include "net/peers/detection.h"
#include "net/peers/peers.h"
#include "net/peers/presence.h"
#include "net/raft/group.h"
#include "net/raft/log.h"
#include "net/raft/raft_node.h"
#include "member_process.h"

#define FLUSH_LSN 0x5000

static PgraftRaftStatus status;
static const PgraftPromotion data_history[] = {
	{.term = 3, .node_id = 1, .timeline = 2, .parent = 1, .fork_lsn = 0x1000},
	{.term = 9, .node_id = 2, .timeline = 3, .parent = 2, .fork_lsn = 0x2000},
};
static int64_t lease_until_ms;
static uint64_t serving_term;

static void
publish_status(const PgraftRaftStatus *published)
{
	status = *published;

	/* A server that does not lead the term of its promotion stops, and comes back as a standby. */
	if (status.role != PGRAFT_RAFT_LEADER || status.term != serving_term)
		serving_term = 0;
}

static void
publish_state(const PgraftState *state)
{
}

static void
publish_lease(int64_t until_ms)
{
	lease_until_ms = until_ms;
}

static void
lost(const char *why)
{
	char message[1300];

	snprintf(message, sizeof message, "lost: %s", why);
	fatal(message);
}

static void
request_done(uint64_t ticket, const PgraftOutcome *outcome)
{
}

static void
want_barrier(const PgraftBarrier *barrier)
{
}

static void
want_switchover(int32_t node_id)
{
}

static void
own_heartbeat(PgraftHeartbeat *heartbeat)
{
	heartbeat->promotion_term = serving_term;
	heartbeat->flush_lsn = serving_term == 0 ? 0 : FLUSH_LSN;
}

static void
propose(PgraftEntryType type, uint64_t term, uint64_t ticket)
{
	static PgraftEntry entry;

	memset(&entry, 0, sizeof entry);
	entry.type = type;
	entry.term = term;
	entry.u.record.n_entries = 1;
	entry.u.record.entries[0] = (PgraftPromotion){.term = term,
												  .node_id = pgraft_config->self.node_id,
												  .timeline = (uint32_t) term + 1,
												  .parent = (uint32_t) term,
												  .fork_lsn = 0x1000};
	pgraft_consensus_propose(&entry, ticket);
}

static void
proposal_done(uint64_t ticket, bool committed)
{
	if (!committed)
		fatal("a proposal was not committed");
	if (ticket == PGRAFT_ENTRY_INTENT)
		propose(PGRAFT_ENTRY_RECORD, status.term, PGRAFT_ENTRY_RECORD);
	else
		serving_term = status.term;
}

static void
print_log(void)
{
	const PgraftState *state = pgraft_log_state();

	printf("\"last\":%llu,\"commit\":%llu,\"applied\":%llu,\"entries\":%llu,\"snapshot\":%llu,\"configuration\":%llu,"
		   "\"committed\":%s,\"asked\":%llu,",
		   (unsigned long long) status.last_index, (unsigned long long) status.commit_index,
		   (unsigned long long) status.last_applied, (unsigned long long) status.log_entries,
		   (unsigned long long) status.snapshot_index, (unsigned long long) status.configuration_index,
		   status.configuration_committed ? "true" : "false",
		   (unsigned long long) status.counters.sent[RAFT_REQUEST_VOTE - 1]);
	printf("\"group\":\"%s\",\"barrier\":%llu,\"history\":[", pgraft_group_id(),
		   (unsigned long long) status.barrier_term);
	for (int i = 0; i < state->n_history; i++)
		printf("%s%llu", i == 0 ? "" : ",", (unsigned long long) state->history[i].term);
	printf("],");
}

/* The presence that other servers have announced. */
static void
print_presence(void)
{
	const char *separator = "";

	printf("\"present\":[");
	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
	{
		int64_t age_ms;
		const PgraftPresence *presence = pgraft_presence_of(id, &age_ms);

		if (presence == NULL)
			continue;
		printf("%s{\"id\":%d,\"formed\":%s,\"group\":\"%s\"}", separator, id, presence->formed ? "true" : "false",
			   presence->group_id);
		separator = ",";
	}
	printf("]");
}

static void
print_detection(void)
{
	const PgraftCounters *counters = &status.counters;
	int connected = 0;

	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
		connected += pgraft_peers.to[id].stream != NULL && pgraft_peers.from[id].stream != NULL;
	printf("\"connected\":%d,\"suspected\":%d,", connected, pgraft_detection_suspicion()->leader);
	printf("\"timeout\":%u,\"suspicions\":%llu,\"judged\":%llu,\"silence\":%llu,", pgraft_raft()->election_timeout,
		   (unsigned long long) counters->leader_suspicions, (unsigned long long) counters->leader_judged_dead,
		   (unsigned long long) counters->longest_leader_silence_ms);
}

/* Counts established streams by their handles: TCP with a peer is plain, and a pipe is a tunnel's. */
static void
count_stream(uv_handle_t *handle, void *arg)
{
	int *counts = arg;
	struct sockaddr_in remote;

	if ((handle->type == UV_TCP || handle->type == UV_NAMED_PIPE) && !uv_is_closing(handle) &&
		pgraft_stream_remote((uv_stream_t *) handle, &remote))
		counts[handle->type == UV_NAMED_PIPE]++;
}

static void
print_connections(void)
{
	int counts[2] = {0, 0};

	if (pgraft_peers.config.loop != NULL)
		uv_walk(pgraft_peers.config.loop, count_stream, counts);
	printf("\"links\":\"%s\",\"plain\":%d,\"tunnels\":%d,", pgraft_links_name(status.links), counts[0], counts[1]);
	printf("\"refused\":%llu,\"silent\":%llu,\"keys\":[", (unsigned long long) status.counters.greetings_refused,
		   (unsigned long long) status.counters.connections_silent);
	for (int i = 0; i < status.n_keys; i++)
		printf("%s\"%08x\"", i == 0 ? "" : ",", status.key_fingerprints[i]);
	printf("],");
}

static void
print_status(void)
{
	int64_t now = pgraft_now_ms();

	printf("{\"role\":%d,\"term\":%llu,\"leader\":%d,\"quorum\":%s,\"now\":%lld,\"lease\":%lld,\"published\":%lld",
		   status.role, (unsigned long long) status.term, status.leader_id, status.quorum ? "true" : "false",
		   (long long) now, (long long) status.lease_until_ms, (long long) lease_until_ms);
	printf(",\"errors\":%llu,\"heartbeat\":{\"term\":%llu,\"promotion\":%llu,\"flush\":%llu},\"peers\":[",
		   (unsigned long long) status.counters.errors, (unsigned long long) status.heartbeat.term,
		   (unsigned long long) status.heartbeat.promotion_term, (unsigned long long) status.heartbeat.flush_lsn);
	for (int i = 0; i < status.n_peers; i++)
	{
		const PgraftPeerStatus *peer = &status.peers[i];

		printf("%s{\"id\":%d,\"voter\":%s,\"reachable\":%s,\"report\":{\"term\":%llu,\"end\":%llu,\"entries\":%d}}",
			   i == 0 ? "" : ",", peer->node_id, peer->voter ? "true" : "false", peer->reachable ? "true" : "false",
			   (unsigned long long) peer->report.term, (unsigned long long) peer->report.end_lsn,
			   peer->report.n_entries);
	}
	printf("],\"progress\":[");
	for (int i = 0; i < status.heartbeat.n_progress; i++)
		printf("%s{\"id\":%d,\"match\":%llu,\"lag\":%lld}", i == 0 ? "" : ",", status.heartbeat.progress[i].node_id,
			   (unsigned long long) status.heartbeat.progress[i].match_index,
			   (long long) status.heartbeat.progress[i].lag_bytes);
	printf("],");
	printf("\"awaited\":%lld,\"sync\":%u,", (long long) status.awaited_until_ms, status.sync_ms);
	print_detection();
	print_connections();
	print_log();
	print_presence();
	printf("}\n");
	fflush(stdout);
}

static void
report(uint64_t term, uint64_t end_lsn, int n_entries)
{
	PgraftReport report = {.term = term, .end_lsn = end_lsn, .n_entries = n_entries};

	for (int i = 0; i < n_entries; i++)
		report.entries[i] = (PgraftPromotion){.term = (uint64_t) i + 1, .node_id = 1, .timeline = (uint32_t) i + 2};
	pgraft_consensus_report(&report);
}

static void
change_done(struct raft_change *change, int change_status)
{
	if (change_status != 0)
		log_line("a change of the configuration was not committed");
	free(change);
}

static int
submit_change(const char *what, int32_t node_id)
{
	struct raft *raft = pgraft_raft();
	struct raft_change *change = calloc(1, sizeof *change);
	char address[PGRAFT_ADDRESS_SIZE];

	snprintf(address, sizeof address, "127.0.0.1:%d", 7000 + node_id);
	if (strcmp(what, "add") == 0)
		return raft_add(raft, change, (raft_id) node_id, address, change_done);
	if (strcmp(what, "standby") == 0)
		return raft_assign(raft, change, (raft_id) node_id, RAFT_STANDBY, change_done);
	if (strcmp(what, "voter") == 0)
		return raft_assign(raft, change, (raft_id) node_id, RAFT_VOTER, change_done);
	if (strcmp(what, "remove") == 0)
		return raft_remove(raft, change, (raft_id) node_id, change_done);
	fatal("unknown command");
	return 0;
}

static void
dismiss(int32_t node_id, uint64_t index, const char *group_id)
{
	PgraftPeerMessage message = {.type = PGRAFT_PEER_REMOVED};

	message.u.notice.index = index;
	strcpy(message.u.notice.group_id, group_id);
	pgraft_peers_send(node_id, &message);
}

static void
shut(uv_stream_t *stream)
{
	int fd;

	if (stream != NULL && uv_fileno((uv_handle_t *) stream, &fd) == 0)
		shutdown(fd, SHUT_RDWR);
}

static void
misjudge(int32_t node_id)
{
	PgraftSuspicion *suspicion = pgraft_detection_suspicion();

	pgraft_suspicion_raise(suspicion, node_id, status.term, pgraft_now_ms());
	if (pgraft_suspicion_probed(suspicion, PGRAFT_PROBE_REFUSED, pgraft_now_ms()) != PGRAFT_DEAD)
		fatal("it is not taken for dead");
}

static void
deal_with(const char *what, int32_t node_id)
{
	char address[PGRAFT_ADDRESS_SIZE];

	snprintf(address, sizeof address, "127.0.0.1:%d", 7000 + node_id);
	if (strcmp(what, "meet") == 0)
		pgraft_presence_contact(node_id, address);
	else if (strcmp(what, "displace") == 0)
		pgraft_presence_contact(node_id, "127.0.0.1:7009");
	else if (strcmp(what, "forget") == 0)
		pgraft_presence_forget(node_id);
	else if (strcmp(what, "misjudge") == 0)
		misjudge(node_id);
	else if (strcmp(what, "cut") == 0)
	{
		shut(pgraft_peers.to[node_id].stream);
		shut(pgraft_peers.from[node_id].stream);
	}
	else if (strcmp(what, "transfer") == 0)
		pgraft_consensus_transfer(node_id);
	else if (submit_change(what, node_id) != 0)
		log_line(raft_errmsg(pgraft_raft()));
}

static void
set_keys(PgraftKeys *keys, const char *letters)
{
	memset(keys, 0, sizeof *keys);
	for (; *letters != '\0' && keys->n < PGRAFT_MAX_KEYS; letters++)
		if (*letters != ' ')
			set_key(&keys->key[keys->n++], *letters);
}

static void
use_keys(const char *letters)
{
	PgraftKeys keys;

	set_keys(&keys, letters);
	pgraft_consensus_use_keys(&keys);
}

static void
write_links(const char *path, const char *word)
{
	char text[64];

	if (pgraft_write_unsynced(path, text, (size_t) snprintf(text, sizeof text, "%s\n", word)) != 0)
		fatal("could not write the links file");
}

static void
use_links(const char *word)
{
	write_links(pgraft_config->links_file, word);
	pgraft_consensus_reload_links();
}

static void
move(void)
{
	pgraft_consensus_announce_absence();
	pgraft_consensus_flush();
	_exit(0);
}

static void
obey(const char *command)
{
	unsigned long long term;
	unsigned long long end_lsn;
	unsigned long long index;
	int node_id;
	int n_entries = PGRAFT_REPORT_ENTRIES;
	char word[33];

	if (strcmp(command, "status") == 0)
		print_status();
	else if (strcmp(command, "promote") == 0)
		propose(PGRAFT_ENTRY_INTENT, status.term, PGRAFT_ENTRY_INTENT);
	else if (strcmp(command, "stream ended") == 0)
		pgraft_consensus_stream_ended();
	else if (strcmp(command, "move") == 0)
		move();
	else if (strcmp(command, "retire") == 0)
		serving_term = 0;
	else if (strncmp(command, "keys ", 5) == 0)
		use_keys(command + 5);
	else if (strncmp(command, "links ", 6) == 0)
		use_links(command + 6);
	else if (sscanf(command, "report %llu %llu %d", &term, &end_lsn, &n_entries) >= 2)
		report(term, end_lsn, n_entries);
	else if (sscanf(command, "invite %d %llu %32s", &node_id, &index, word) == 3)
		pgraft_presence_invite(node_id, index, word);
	else if (sscanf(command, "dismiss %d %llu %32s", &node_id, &index, word) == 3)
		dismiss(node_id, index, word);
	else if (sscanf(command, "%32s %d", word, &node_id) == 2)
		deal_with(word, node_id);
	else
		fatal("unknown command");
}

static void
configure(PgraftConsensusConfig *config, char **args)
{
	config->self.node_id = atoi(args[1]);
	config->self.postgres_port = (uint16_t) (5431 + config->self.node_id);
	snprintf(config->self.name, sizeof config->self.name, "node%d", config->self.node_id);
	snprintf(config->self.address, sizeof config->self.address, "127.0.0.1:%d", 7000 + config->self.node_id);
	snprintf(config->self.incarnation, sizeof config->self.incarnation, "%032d", config->self.node_id);
	snprintf(config->data_dir, sizeof config->data_dir, "%s", args[2]);
	configure_loopback(config, atoi(args[3]));
	if (getenv("WITHOUT_NODE_1") != NULL)
		memset(&config->initial_cluster.nodes[0], 0, sizeof config->initial_cluster.nodes[0]);
	if (getenv("WITHOUT_NODE_1") != NULL && config->self.node_id == 1)
		config->initial_cluster.n = 0;
	if (getenv("MEMBER_KEYS") != NULL)
		set_keys(&config->keys, getenv("MEMBER_KEYS"));
	config->election_timeout_ms = (unsigned) atoi(args[4]);
	config->heartbeat_interval_ms = 50;
	config->snapshot_threshold = getenv("SNAPSHOTS_OFTEN") != NULL ? 8 : 1024;
	config->trailing_entries = getenv("SNAPSHOTS_OFTEN") != NULL ? 8 : 4096;
	config->system_identifier = 7;
	config->n_recover_entries = sizeof data_history / sizeof data_history[0];
	config->recover_entries = data_history;
	config->hooks = (PgraftConsensusHooks){
		.log = log_line,
		.fatal = fatal,
		.publish_status = publish_status,
		.publish_state = publish_state,
		.proposal_done = proposal_done,
		.publish_lease = publish_lease,
		.own_heartbeat = own_heartbeat,
		.request_done = request_done,
		.want_barrier = want_barrier,
		.want_switchover = want_switchover,
		.lost = lost,
	};
}

int
main(int n_args, char **args)
{
	static PgraftConsensusConfig config;
	uv_loop_t loop;
	uv_poll_t commands;

	if (n_args != 5)
		fatal("usage: member <node id> <directory> <number of members> <election timeout ms>");
	signal(SIGPIPE, SIG_IGN); /* as in every background worker */
	configure(&config, args);
	if (config.initial_cluster.n > 0)
		give_token(config.data_dir);
	else if (pgraft_make_directory(config.data_dir) != 0)
		fatal("could not make the data directory");
	if (getenv("MEMBER_LINKS") != NULL)
	{
		snprintf(config.links_file, sizeof config.links_file, "%s/links", args[2]);
		write_links(config.links_file, getenv("MEMBER_LINKS"));
	}
	uv_loop_init(&loop);
	uv_poll_init(&loop, &commands, STDIN_FILENO);
	uv_poll_start(&commands, UV_READABLE, read_commands);
	pgraft_consensus_start(&loop, &config);
	printf("%d\n", (int) getpid());
	fflush(stdout);
	uv_run(&loop, UV_RUN_DEFAULT);
	return 0;
}
