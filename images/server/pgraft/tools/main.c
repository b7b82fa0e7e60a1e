/*
 * main.c
 *	  pgraft-data: reads and writes the files of a stopped data directory for the entry point (images/server/node/).
 *
 * It shares core/ with the extension, so each file format has one parser.  It uses no network and starts no process.
 * Run it without arguments for the usage.  On failure it exits with status 1 and prints the reason to standard error.
 */
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/position.h"
#include "core/rejoin_file.h"
#include "core/text_parts.h"
#include "net/files.h"
#include "tools/before_start.h"
#include "tools/data_directory.h"
#include "tools/linked_wal.h"
#include "tools/log.h"
#include "tools/rewind_checks.h"
#include "tools/timeline_files.h"

static PgraftData data;

static void
read_data(const char *directory)
{
	char why[256];

	if (!pgraft_data_read(directory, &data, why, sizeof why))
		pgraft_fail("%s/pgraft.chain is damaged: %s; start the container again: the data is copied again then",
					directory, why);
}

static void
check(char **arguments)
{
	char why[256];

	if (!pgraft_data_read(arguments[0], &data, why, sizeof why))
		puts(why);
}

static void
first_timeline(char **arguments)
{
	pgraft_begin_first_timeline(arguments[0]);
}

static void
expect_ancestor(char **arguments)
{
	read_data(arguments[0]);
	pgraft_expect_ancestor(&data, arguments[1]);
}

static void
expect_prefix(char **arguments)
{
	uint64_t end;

	read_data(arguments[0]);
	end = pgraft_expect_prefix(&data, arguments[1]);
	printf(PGRAFT_LSN_FORMAT "\n", PGRAFT_LSN_ARGS(end));
}

static uint64_t
lsn_of(const char *text)
{
	const char *rest = text;
	uint64_t lsn = 0;

	if (!pgraft_take_lsn(&rest, &lsn) || *rest != '\0')
		pgraft_fail("\"%s\" is not a WAL position; give one such as 0/3000148", text);
	return lsn;
}

static void
expect_wal(char **arguments)
{
	read_data(arguments[0]);
	pgraft_expect_wal(&data, lsn_of(arguments[1]), lsn_of(arguments[2]));
}

static void
prepare(char **arguments)
{
	read_data(arguments[0]);
	if (pgraft_discard_hand_made(&data, arguments[1]) || pgraft_discard_unreachable(&data, arguments[1]))
		return;
	pgraft_separate_linked_wal(&data, arguments[0], arguments[1]);
	if (pgraft_repair_timeline_files(&data))
		pgraft_remove_partial_segments(&data);
	else
		pgraft_discard_with_hole(&data, arguments[1]);
}

/* ---- terms ---- */

/* libraft's metadata file has four little-endian 64-bit values: format, version, term and vote. */
static uint64_t
raft_term(const char *raft_directory, const char *name)
{
	char path[PATH_MAX];
	uint8_t content[24];
	uint64_t term = 0;
	FILE *file;

	(void) snprintf(path, sizeof path, "%s/raft/%s", raft_directory, name);
	file = fopen(path, "rb");
	if (file == NULL)
		return 0;
	if (fread(content, sizeof content, 1, file) == 1)
		for (int i = 7; i >= 0; i--)
			term = term << 8 | content[16 + i];
	(void) fclose(file);
	return term <= INT64_MAX ? term : 0; /* terms are bigint in SQL */
}

static uint64_t
highest_term(const char *raft_directory)
{
	uint64_t highest = data.n_entries > 0 ? data.entries[data.n_entries - 1].term : 0;

	for (int i = 1; i <= 2; i++)
	{
		const uint64_t term = raft_term(raft_directory, i == 1 ? "metadata1" : "metadata2");

		if (term > highest)
			highest = term;
	}
	return highest;
}

/* The terms of a damaged history are ignored. */
static void
term(char **arguments)
{
	char why[256];

	if (!pgraft_data_read(arguments[0], &data, why, sizeof why))
		data.n_entries = 0;
	printf("%" PRIu64 "\n", highest_term(arguments[1]));
}

/* ---- pgraft/rejoin ---- */

/* Returns false if the file does not exist.  why is empty unless the file is damaged. */
static bool
read_rejoin(const char *path, char *text, PgraftRejoin *rejoin, char *why, size_t why_size)
{
	const int rc = pgraft_read_file(path, text, PGRAFT_REJOIN_TEXT_SIZE);

	why[0] = '\0';
	if (rc == ENOENT)
		return false;
	if (rc == EFBIG || rc == EBADMSG)
		(void) snprintf(why, why_size, "it is no text, or too long");
	else if (rc != 0)
		pgraft_fail("could not read %s: %s; look at the volume's disk", path, strerror(rc));
	else if (!pgraft_rejoin_parse(text, rejoin, why, why_size))
		why[strcspn(why, "\n")] = '\0';
	return true;
}

static void
print_rejoin(const PgraftRejoin *rejoin)
{
	char text[PGRAFT_REJOIN_TEXT_SIZE];

	(void) pgraft_rejoin_format(rejoin, text, sizeof text);
	(void) fputs(text, stdout);
}

static void
show_rejoin(char **arguments)
{
	char text[PGRAFT_REJOIN_TEXT_SIZE];
	char why[256];
	PgraftRejoin rejoin;

	if (!read_rejoin(arguments[0], text, &rejoin, why, sizeof why))
		puts("state none");
	else if (why[0] != '\0')
		printf("state damaged\nproblem %s\n", why);
	else
		print_rejoin(&rejoin);
}

/* Appends the pairs and parses the text again, since the last line of a key wins. */
static void
set_rejoin(char **arguments)
{
	const char *path = arguments[0];
	char text[2 * PGRAFT_REJOIN_TEXT_SIZE];
	char why[256];
	PgraftRejoin rejoin;
	size_t size;
	int rc;

	if (!read_rejoin(path, text, &rejoin, why, sizeof why))
		pgraft_fail("there is no %s; nothing was written", path);
	if (why[0] != '\0')
		pgraft_fail("%s is damaged: %s; nothing was written", path, why);
	size = strlen(text);
	for (char **pair = arguments + 1; *pair != NULL; pair += 2)
	{
		if (pair[1] == NULL)
			pgraft_fail("the key '%s' has no value; give one behind it", pair[0]);
		size += (size_t) snprintf(text + size, sizeof text - size, "%s %s\n", pair[0], pair[1]);
		if (size >= sizeof text)
			pgraft_fail("the values are too long; nothing was written");
	}
	if (!pgraft_rejoin_parse(text, &rejoin, why, sizeof why))
		pgraft_fail("%.*s; nothing was written", (int) strcspn(why, "\n"), why);
	size = pgraft_rejoin_format(&rejoin, text, sizeof text);
	rc = pgraft_write_durably(path, text, size);
	if (rc != 0)
		pgraft_fail("could not write %s: %s; look at the volume's disk", path, strerror(rc));
}

/* ---- positions ---- */

static void
print_position(const char *prefix, PgraftPosition position)
{
	printf("%sterm=%" PRIu64 "\n%slsn=", prefix, position.term, prefix);
	if (position.lsn != 0)
		printf(PGRAFT_LSN_FORMAT, PGRAFT_LSN_ARGS(position.lsn));
	puts("");
}

/* Returns the position that the data had before its rewind or clone (R3). */
static PgraftPosition
last_known_position(const char *raft_directory)
{
	char path[PATH_MAX];
	char text[PGRAFT_REJOIN_TEXT_SIZE];
	char why[256];
	PgraftRejoin rejoin;
	PgraftPosition position = {0};
	int n;

	(void) snprintf(path, sizeof path, "%s/rejoin", raft_directory);
	if (!read_rejoin(path, text, &rejoin, why, sizeof why) || why[0] != '\0')
		return position;
	n = pgraft_entries_in_use(rejoin.old.entries, rejoin.old.n_entries, rejoin.old.end_lsn);
	position.term = n > 0 ? rejoin.old.entries[n - 1].term : 0;
	position.lsn = rejoin.old.end_lsn;
	return position;
}

/* The entry point passes the kind of data.  Doubtful or missing data has no position. */
static void
position(char **arguments)
{
	const char *kind = arguments[2];
	const bool incomplete = strcmp(kind, "incomplete") == 0;
	const bool usable = incomplete || strcmp(kind, "whole") == 0;
	char why[256];

	if (!usable && strcmp(kind, "doubtful") != 0 && strcmp(kind, "none") != 0)
		pgraft_fail("'%s' is no kind of data; give whole, incomplete, doubtful or none", kind);
	if (!pgraft_data_read(arguments[0], &data, why, sizeof why))
		data.n_entries = 0;
	if (usable && !incomplete && data.wal.segment_size == 0)
		kind = "doubtful";
	printf("data=%s\n", kind);
	print_position("", usable && data.wal.segment_size != 0 ? pgraft_data_position(&data) : (PgraftPosition){0});
	print_position("witness_", incomplete ? last_known_position(arguments[1]) : (PgraftPosition){0});
	printf("raft_term=%" PRIu64 "\n", highest_term(arguments[1]));
}

/*
 * Prints the position of complete data in the format of pgraft/rejoin.  After an interrupted promotion only PostgreSQL
 * can determine it.
 */
static void
report(char **arguments)
{
	PgraftRejoin rejoin = {.clone = true, .state = PGRAFT_REJOIN_DONE};
	uint64_t end;

	read_data(arguments[0]);
	for (int i = 0; i < data.n_entries; i++)
		if (data.entries[i].fork_lsn == 0)
			pgraft_fail("the promotion of term %" PRIu64
						" was interrupted; start PostgreSQL to learn how far the data goes",
						data.entries[i].term);
	end = pgraft_data_position(&data).lsn;
	if (end == 0)
		pgraft_fail("there is no valid WAL in %s; start PostgreSQL to learn how far the data goes", data.wal.directory);
	pgraft_data_report(&data, end, &rejoin.old);
	print_rejoin(&rejoin);
}

typedef struct Command
{
	const char *name;
	int n_arguments;
	bool more; /* accepts further arguments */
	void (*run)(char **arguments);
	const char *usage;
} Command;

static const Command commands[] = {
	{"check", 1, false, check, "check <data directory>: prints what is wrong with its promotion history"},
	{"prepare", 2, false, prepare,
	 "prepare <data directory> <rejoin file>: before a start: removes WAL and histories that are not this data's"},
	{"first-timeline", 1, false, first_timeline,
	 "first-timeline <data directory>: of a backup, for another cluster; pg_resetwal has to follow"},
	{"expect-ancestor", 2, false, expect_ancestor,
	 "expect-ancestor <data directory> <primary's pgraft.chain>: fails if the data has an abandoned promotion"},
	{"expect-prefix", 2, false, expect_prefix,
	 "expect-prefix <copy> <primary's pgraft.chain>: prints the end of its WAL; fails if that is past a fork"},
	{"expect-wal", 3, false, expect_wal,
	 "expect-wal <data directory> <start of replay> <fork>: fails if rewound data lacks a segment between them"},
	{"term", 2, false, term, "term <data directory> <Raft directory>: prints the highest term that is known here"},
	{"position", 3, false, position,
	 "position <data directory> <Raft directory> <whole|incomplete|doubtful|none>: prints how far the data goes"},
	{"report", 1, false, report, "report <data directory>: prints its position, for pgraft-voter"},
	{"rejoin", 1, false, show_rejoin, "rejoin <file>: prints it; `state` is none or damaged where it cannot be read"},
	{"set-rejoin", 3, true, set_rejoin, "set-rejoin <file> <key> <value> [...]: durable when it ends"},
};

#define N_COMMANDS (sizeof commands / sizeof commands[0])

int
main(int argc, char **argv)
{
	for (size_t i = 0; argc > 1 && i < N_COMMANDS; i++)
	{
		const Command *command = &commands[i];

		if (strcmp(argv[1], command->name) != 0)
			continue;
		if (argc - 2 < command->n_arguments || (argc - 2 > command->n_arguments && !command->more))
			pgraft_fail("%d arguments given; use: pgraft-data %s", argc - 2, command->usage);
		command->run(argv + 2);
		if (fflush(stdout) != 0)
			pgraft_fail("could not write to standard output: %s", strerror(errno));
		return 0;
	}
	(void) fputs("usage: pgraft-data <command>\n", stderr);
	for (size_t i = 0; i < N_COMMANDS; i++)
		(void) fprintf(stderr, "  %s\n", commands[i].usage);
	return 1;
}
