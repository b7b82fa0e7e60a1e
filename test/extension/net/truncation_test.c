/*
 * truncation_test.c
 *	  Ends a process before each removal in libraft's truncation of real files, and loads what is left.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "net/libraft.h"
#include <raft/uv.h>

#include "check.h"
#include "net/files.h"
#include "net/raft/truncation.h"

/* The log has the segments 1-1, 2-4, 5-7 and 8-10. */
#define PER_SEGMENT 3
#define LOG_END		10

/* Exit statuses of a process that has used the log.  Any other is the index of the log's end. */
#define DAMAGED		100
#define INTERRUPTED 101
#define FAILED		102

static char directory[64];
static int removals_left = -1;
static uv_loop_t loop;
static struct raft_io io;
static raft_index start; /* of the loaded log */

/* Replaces the C library's function. */
int
unlink(const char *path)
{
	if (strstr(path, "/0000") != NULL && removals_left >= 0 && removals_left-- == 0)
		_exit(INTERRUPTED);
	return unlinkat(AT_FDCWD, path, 0);
}

static void
expect(int rc)
{
	if (rc != 0)
		_exit(rc == RAFT_CORRUPT ? DAMAGED : FAILED);
}

static int
load(void)
{
	static struct raft_uv_transport transport = {.version = 1};
	struct raft_snapshot *snapshot;
	struct raft_entry *entries;
	raft_term term;
	raft_id vote;
	size_t n;

	expect(uv_loop_init(&loop));
	expect(raft_uv_tcp_init(&transport, &loop));
	expect(raft_uv_init(&io, &loop, directory, &transport));
	raft_uv_set_segment_size(&io, 64 * 1024);
	expect(io.init(&io, 1, "127.0.0.1:7001"));
	expect(io.load(&io, &term, &vote, &snapshot, &start, &entries, &n));
	return (int) (start + n - 1);
}

static void
appended(struct raft_io_append *request, int status)
{
	expect(status);
	uv_stop(&loop);
}

static void
append(int n)
{
	static uint64_t payload;
	static struct raft_entry entries[PER_SEGMENT];
	static struct raft_io_append request;

	for (int i = 0; i < n; i++)
		entries[i] = (struct raft_entry){.term = 1, .type = RAFT_COMMAND, .buf = {&payload, sizeof payload}};
	expect(io.append(&io, &request, entries, (unsigned) n, appended));
	uv_run(&loop, UV_RUN_DEFAULT);
}

/* An append waits for the truncation before it. */
static void
truncate_at(int index)
{
	expect(io.truncate(&io, (raft_index) index));
	append(1);
}

/* Loads the log in a new process, which closes the open segment, and then calls work unless it is NULL. */
static int
with_log(void (*work)(int), int argument, int removals)
{
	int status;

	fflush(stdout);
	if (fork() == 0)
	{
		const int end = load();

		removals_left = removals;
		if (work != NULL)
			work(argument);
		_exit(end);
	}
	wait(&status);
	return WIFEXITED(status) ? WEXITSTATUS(status) : FAILED;
}

static int
log_end(void)
{
	return with_log(NULL, 0, -1);
}

static void
make_log(void)
{
	strcpy(directory, "/tmp/truncation-XXXXXX");
	CHECK(mkdtemp(directory) != NULL);
	with_log(append, 1, -1);
	for (int end = 1; end < LOG_END; end += PER_SEGMENT)
		with_log(append, PER_SEGMENT, -1);
	CHECK_INT(log_end(), LOG_END);
}

static void
remove_log(void)
{
	CHECK_INT(pgraft_empty_directory(directory), 0);
	CHECK_INT(rmdir(directory), 0);
}

/* Returns the end of the repaired log.  Without the repair, libraft refuses it. */
static int
end_after_crash(int index, int removals, uint64_t promised_last)
{
	int end;

	make_log();
	CHECK_INT(with_log(truncate_at, index, removals), INTERRUPTED);
	CHECK_INT(log_end(), DAMAGED);
	CHECK_INT(pgraft_repair_truncation(directory, promised_last), 0);
	end = log_end();
	remove_log();
	return end;
}

TEST(a_truncation_that_has_removed_nothing_is_undone_whatever_was_promised)
{
	CHECK_INT(end_after_crash(3, 0, 2), LOG_END);
	CHECK_INT(end_after_crash(10, 0, 9), LOG_END);
	CHECK_INT(end_after_crash(10, 0, 4), LOG_END);
}

TEST(a_truncation_that_has_removed_a_segment_is_completed)
{
	CHECK_INT(end_after_crash(3, 1, 2), 2);
	CHECK_INT(end_after_crash(3, 2, 2), 2);
	CHECK_INT(end_after_crash(5, 1, 4), 4);
}

TEST(R4_a_gap_that_the_promise_does_not_explain_stays_damage)
{
	CHECK_INT(end_after_crash(5, 1, LOG_END), DAMAGED);
	CHECK_INT(end_after_crash(5, 1, 3), DAMAGED);
	CHECK_INT(end_after_crash(5, 1, 0), DAMAGED);
}

TEST(an_intact_log_keeps_every_entry_also_when_the_promise_is_behind)
{
	make_log();
	for (uint64_t promised_last = 0; promised_last <= LOG_END; promised_last++)
		CHECK_INT(pgraft_repair_truncation(directory, promised_last), 0);
	CHECK_INT(log_end(), LOG_END);
	remove_log();
}

static void
installed(struct raft_io_snapshot_put *request, int status)
{
	expect(status);
	uv_stop(&loop);
}

static void
install_snapshot(int index)
{
	static uint64_t payload;
	static struct raft_buffer data = {&payload, sizeof payload};
	static struct raft_snapshot snapshot = {.term = 2, .configuration_index = 1, .bufs = &data, .n_bufs = 1};
	static struct raft_io_snapshot_put request;

	snapshot.index = (raft_index) index;
	expect(raft_configuration_add(&snapshot.configuration, 1, "127.0.0.1:7001", RAFT_VOTER));
	expect(io.snapshot_put(&io, 0, &request, &snapshot, installed));
	uv_run(&loop, UV_RUN_DEFAULT);
}

static void
tidy_and_append(int n)
{
	expect(pgraft_remove_segments_before(directory, start));
	append(n);
}

/* Returns the end of the log after an interrupted installation at 20, a start that appends one entry, and a restart. */
static int
end_after_installation(void (*first_start)(int), int removals)
{
	int end;

	make_log();
	CHECK_INT(with_log(install_snapshot, 20, removals), INTERRUPTED);
	CHECK_INT(with_log(first_start, 1, -1), 20);
	end = log_end();
	remove_log();
	return end;
}

TEST(entries_after_a_snapshot_whose_installation_was_interrupted_survive_a_restart)
{
	CHECK(end_after_installation(append, 0) != 21);
	for (int removals = 0; removals < 4; removals++)
		CHECK_INT(end_after_installation(tidy_and_append, removals), 21);
}

TEST(the_segments_of_the_loaded_log_are_not_removed)
{
	make_log();
	CHECK_INT(with_log(tidy_and_append, 1, -1), LOG_END);
	CHECK_INT(log_end(), LOG_END + 1);
	remove_log();
}
