/*
 * main.c
 *	  pgraft-voter: this server's Raft member while PostgreSQL is stopped, being rewound or cloned, or fails to start.
 *
 *	  pgraft-voter <Raft directory> <key file> <system identifier> [file with the last known position [rejoin file]]
 *
 * With a rejoin file that does not exist yet, the voter asks the primary for a clone and then writes that file.
 *
 * The entry point (images/server/node/postgres/voter.sh) starts it, and stops it before starting PostgreSQL, whose consensus worker
 * continues with the same files.  The process that holds the lock on the Raft directory is the member.  SIGTERM stops
 * the voter, and SIGHUP reloads the key file and the links file.  The voter exits if it has no usable Raft state, and
 * leaves that case to the entry point and the consensus worker (safety.md R4).
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "core/rejoin_file.h"
#include "net/files.h"
#include "server/crypto.h"
#include "voter/member.h"
#include "voter/settings.h"

#define RESTART_SECONDS 1
#define PATH_SIZE		1024

static char **arguments;
static const char *data_dir;
static const char *key_file;

static void
voter_log_line(const char *message)
{
	char at[32];
	time_t now = time(NULL);

	strftime(at, sizeof at, "%F %T UTC", gmtime(&now));
	fprintf(stderr, "%s pgraft-voter: %s\n", at, message);
}

/* The postmaster restarts a failed consensus worker after a second.  The voter has to restart itself. */
static void
voter_fatal(const char *message)
{
	voter_log_line(message);
	signal(SIGTERM, SIG_DFL);
	sleep(RESTART_SECONDS);
	execv("/proc/self/exe", arguments);
	_exit(1);
}

/* Records the loss of the Raft state in a file, which the entry point reads after its current task. */
static void
lost(const char *why)
{
	char path[PATH_SIZE];
	char line[512];
	int length = snprintf(line, sizeof line, "%.500s\n", why);

	snprintf(path, sizeof path, "%s/lost", data_dir);
	if (pgraft_write_durably(path, line, (size_t) length) != 0)
		voter_log_line("could not write down that its Raft state is lost");
	voter_log_line(why);
	_exit(0);
}

static void
read_line_of(const char *name, char *text, size_t size)
{
	char path[PATH_SIZE];

	snprintf(path, sizeof path, "%s/%s", data_dir, name);
	if (pgraft_read_file(path, text, size) != 0)
		text[0] = '\0';
	text[strcspn(text, "\n")] = '\0';
}

static bool
read_keys(PgraftKeys *keys)
{
	char text[512];
	char why[128] = "it cannot be read";
	char message[256];
	bool ok = pgraft_read_file(key_file, text, sizeof text) == 0 && pgraft_keys_parse(text, keys, why, sizeof why);

	explicit_bzero(text, sizeof text);
	if (ok)
		return true;
	snprintf(message, sizeof message, "could not use the key file: %s", why);
	voter_log_line(message);
	return false;
}

/* Is the Raft state complete, and not marked to be discarded or recreated? */
static bool
may_vote(void)
{
	static const char *const markers[] = {"removed", "recover", "lost", "superseded"};
	char path[PATH_SIZE];

	for (size_t i = 0; i < sizeof markers / sizeof markers[0]; i++)
	{
		snprintf(path, sizeof path, "%s/%s", data_dir, markers[i]);
		if (pgraft_file_exists(path))
			return false;
	}
	snprintf(path, sizeof path, "%s/formed", data_dir);
	return pgraft_file_exists(path);
}

/* The report shows a rejoin in progress, so that no other server discards its data at the same time. */
static bool
read_position(const char *path, PgraftReport *report)
{
	char text[PGRAFT_REJOIN_TEXT_SIZE];
	char why[256];
	PgraftRejoin rejoin;

	if (path == NULL || pgraft_read_file(path, text, sizeof text) != 0 ||
		!pgraft_rejoin_parse(text, &rejoin, why, sizeof why))
		return false;
	*report = rejoin.old;
	report->incomplete = true;
	report->wants_rejoin = rejoin.state != PGRAFT_REJOIN_DONE;
	return true;
}

static void
on_sigterm(uv_signal_t *handle, int number)
{
	(void) handle;
	(void) number;
	pgraft_consensus_stop();
}

static void
on_sighup(uv_signal_t *handle, int number)
{
	PgraftKeys keys;

	(void) handle;
	(void) number;
	if (read_keys(&keys))
		pgraft_consensus_use_keys(&keys);
	explicit_bzero(&keys, sizeof keys);
	pgraft_consensus_reload_links();
}

static void
watch_signal(uv_loop_t *loop, uv_signal_t *handle, int number, uv_signal_cb callback)
{
	if (uv_signal_init(loop, handle) != 0 || uv_signal_start(handle, callback, number) != 0)
		voter_fatal("could not install the signal handlers");
}

static void
voter_configure(PgraftConsensusConfig *config, const char *system_identifier)
{
	char incarnation[64];
	char why[256];

	if (!pgraft_voter_settings(config, why, sizeof why))
		voter_fatal(why);
	if (!read_keys(&config->keys))
		voter_fatal("cannot authenticate without the key file");
	read_line_of("incarnation", incarnation, sizeof incarnation);
	if (pgraft_incarnation_valid(incarnation))
		strcpy(config->self.incarnation, incarnation);
	snprintf(config->data_dir, sizeof config->data_dir, "%s", data_dir);
	config->system_identifier = strtoull(system_identifier, NULL, 10);
	config->crypto = &pgraft_server_crypto;
	config->campaigns_last = true;
	pgraft_voter_hooks(&config->hooks);
	config->hooks.log = config->hooks.warn = voter_log_line;
	config->hooks.fatal = voter_fatal;
	config->hooks.lost = lost;
}

/* Waits for the previous process to release the Raft directory.  SIGTERM has its default action meanwhile. */
static void
voter_become_member(void)
{
	int rc = pgraft_lock_directory(data_dir, true);

	if (rc != 0)
		voter_fatal(strerror(rc));
	if (!may_vote())
	{
		voter_log_line("there is no Raft state to vote with");
		_exit(0);
	}
}

int
main(int argc, char **argv)
{
	static PgraftConsensusConfig config;
	static uv_signal_t stop;
	static uv_signal_t reload;
	PgraftReport position;
	const char *rejoin_file = argc > 5 ? argv[5] : NULL;
	bool granted;
	uv_loop_t loop;

	if (argc < 4 || argc > 6)
	{
		fprintf(stderr, "usage: pgraft-voter <Raft directory> <key file> <system identifier> [file with the last "
						"known position [rejoin file]]\n");
		return 2;
	}
	arguments = argv;
	data_dir = argv[1];
	key_file = argv[2];

	/* Drop the locks inherited from the parent, and exit when the parent does. */
	close_range(STDERR_FILENO + 1, ~0U, 0);
	prctl(PR_SET_PDEATHSIG, SIGTERM);
	signal(SIGPIPE, SIG_IGN);
	signal(SIGHUP, SIG_IGN); /* until the keys are read */
	setenv("UV_THREADPOOL_SIZE", "12", 0);
	voter_become_member();
	voter_configure(&config, argv[3]);
	if (uv_loop_init(&loop) != 0)
		voter_fatal("could not make a libuv loop");
	watch_signal(&loop, &stop, SIGTERM, on_sigterm);
	watch_signal(&loop, &reload, SIGHUP, on_sighup);
	pgraft_consensus_start(&loop, &config);

	/* The voter may have restarted itself since it wrote the file. */
	granted = rejoin_file != NULL && pgraft_file_exists(rejoin_file);
	pgraft_voter_begin(&loop, config.self.node_id,
					   read_position(granted ? rejoin_file : argv[4], &position) ? &position : NULL);
	if (rejoin_file != NULL && !granted)
		pgraft_voter_ask_for_clone(rejoin_file);
	voter_log_line("votes while PostgreSQL is away");
	uv_run(&loop, UV_RUN_DEFAULT);
	pgraft_consensus_announce_absence();
	pgraft_consensus_flush();

	/* exit() would wait for libuv's threads, and one may be stuck in a DNS lookup. */
	_exit(0);
}
