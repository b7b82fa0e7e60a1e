/*
 * mark_file.c
 *	  See mark_file.h.
 */
#include "net/raft/mark_file.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "net/clock.h"
#include "net/config.h"

#define ADVANCE_MS 1000

/* Timeouts grow with the time of a sync, and must stay short enough to end a real stall. */
#define LONGEST_SYNC_MS 2000

static struct
{
	const char *path; /* NULL: not begun */
	PgraftMarks marks;
	uv_timer_t timer;
	bool failing;
	unsigned sync_ms[2]; /* of the last two writes, newest first */
	/* From uv_queue_work() to its callback, these belong to the thread. */
	uv_work_t work;
	uint8_t bytes[PGRAFT_MARKS_FILE_SIZE];
	int error;
	int64_t took_ms;
} mark_file;

static void advance_due(uv_timer_t *timer);

static void
write_marks(uv_work_t *work)
{
	const int64_t began_ms = pgraft_now_ms();
	const int fd = open(mark_file.path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	const ssize_t n = fd < 0 ? -1 : pwrite(fd, mark_file.bytes, sizeof mark_file.bytes, 0);

	if (n == (ssize_t) sizeof mark_file.bytes)
		mark_file.error = fdatasync(fd) == 0 ? 0 : errno;
	else
		mark_file.error = n < 0 ? errno : ENOSPC;
	if (fd >= 0)
		close(fd);
	mark_file.took_ms = pgraft_now_ms() - began_ms;
}

static void
marks_written(uv_work_t *work, int status)
{
	if (status != 0)
		return;
	if (mark_file.error == 0)
		pgraft_marks_advance(&mark_file.marks);
	else if (!mark_file.failing)
		pgraft_logf("could not write \"%s\": %s", mark_file.path, strerror(mark_file.error));
	mark_file.sync_ms[1] = mark_file.sync_ms[0];
	mark_file.sync_ms[0] = mark_file.took_ms < LONGEST_SYNC_MS ? (unsigned) mark_file.took_ms : LONGEST_SYNC_MS;
	mark_file.failing = mark_file.error != 0;
	uv_timer_start(&mark_file.timer, advance_due, ADVANCE_MS, 0);
}

static void
advance_due(uv_timer_t *timer)
{
	PgraftMarks next = mark_file.marks;

	pgraft_marks_advance(&next);
	pgraft_marks_encode(&next, mark_file.bytes);
	uv_queue_work(timer->loop, &mark_file.work, write_marks, marks_written);
}

static void
read_marks(void)
{
	const int fd = open(mark_file.path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return;
	if (read(fd, mark_file.bytes, sizeof mark_file.bytes) == (ssize_t) sizeof mark_file.bytes)
		pgraft_marks_decode(mark_file.bytes, &mark_file.marks);
	close(fd);
}

void
pgraft_mark_file_begin(uv_loop_t *loop, const char *path, const char *group_id)
{
	uint64_t random;

	if (mark_file.path != NULL)
		return;
	if (!pgraft_config->crypto->random((uint8_t *) &random, sizeof random))
		pgraft_fatal("name this run of the Raft member", "no random bytes");
	mark_file.path = path;
	read_marks();
	pgraft_marks_begin_run(&mark_file.marks, group_id, random);
	uv_timer_init(loop, &mark_file.timer);
	uv_timer_start(&mark_file.timer, advance_due, 0, 0);
}

const PgraftMarks *
pgraft_mark_file_marks(void)
{
	return mark_file.path != NULL ? &mark_file.marks : NULL;
}

unsigned
pgraft_mark_file_sync_ms(void)
{
	return mark_file.sync_ms[0] < mark_file.sync_ms[1] ? mark_file.sync_ms[0] : mark_file.sync_ms[1];
}

void
pgraft_mark_file_remember(int32_t node_id, const PgraftMark *mark)
{
	mark_file.marks.heard[node_id] = *mark;
}
