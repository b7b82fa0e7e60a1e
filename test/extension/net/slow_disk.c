/*
 * slow_disk.c
 *	  Overrides uv_queue_work(): if DISK_IS_SLOW is set, libraft's file operations begin and end up to 20 ms late.
 *	  Overrides fdatasync() too, which takes half a second while the file /tmp/slow-syncs or /tmp/slow-syncs-<pid> exists.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <uv.h>

#define LONGEST_DELAY_US 20011
#define SLOW_SYNC_US	 500000

typedef int (*Queue)(uv_loop_t *, uv_work_t *, uv_work_cb, uv_after_work_cb);

typedef struct SlowWork
{
	uv_work_t queued;
	uv_work_t *req;
	uv_work_cb work;
	uv_after_work_cb done;
} SlowWork;

static void
work_slowly(uv_work_t *queued)
{
	SlowWork *slow = (SlowWork *) queued;

	usleep((useconds_t) (uv_hrtime() % LONGEST_DELAY_US));
	slow->work(slow->req);
	usleep((useconds_t) (uv_hrtime() % LONGEST_DELAY_US));
}

static void
finish(uv_work_t *queued, int status)
{
	SlowWork *slow = (SlowWork *) queued;

	slow->done(slow->req, status);
	free(slow);
}

int
fdatasync(int fd)
{
	char own[32];

	snprintf(own, sizeof own, "/tmp/slow-syncs-%d", (int) getpid());
	if (access("/tmp/slow-syncs", F_OK) == 0 || access(own, F_OK) == 0)
		usleep(SLOW_SYNC_US);
	return (int) syscall(SYS_fdatasync, fd);
}

int
uv_queue_work(uv_loop_t *loop, uv_work_t *req, uv_work_cb work, uv_after_work_cb done)
{
	SlowWork *slow;
	Queue queue;

	*(void **) &queue = dlsym(RTLD_NEXT, "uv_queue_work");
	if (getenv("DISK_IS_SLOW") == NULL)
		return queue(loop, req, work, done);
	if ((slow = malloc(sizeof *slow)) == NULL)
		return UV_ENOMEM;
	*slow = (SlowWork){.req = req, .work = work, .done = done};
	req->loop = loop;
	return queue(loop, &slow->queued, work_slowly, finish);
}
