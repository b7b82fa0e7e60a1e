/*
 * slow-syncs.c
 *	  Preloaded into a server's processes: each sync takes 500 ms longer while the file SWITCH exists.
 *
 * The kernels of containers seldom have dm-delay, and a limit on a device's operations delays reads and writes too.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <linux/aio_abi.h>
#include <linux/fs.h>
#include <stdarg.h>
#include <stdbool.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define SWITCH "/tmp/slow-syncs"

static bool
is_slow(void)
{
	const int before = errno;
	const bool exists = access(SWITCH, F_OK) == 0;

	errno = before;
	return exists;
}

static void
delay(void)
{
	struct timespec left = {.tv_nsec = 500 * 1000 * 1000};

	while (nanosleep(&left, &left) != 0)
		continue;
}

/*
 * libraft appends through the kernel's AIO to a file with O_DSYNC, and turns to a thread if the kernel would wait. The
 * kernel says so in the request's result, and never in that of io_submit(). An append, which has an eventfd, takes
 * either. The probe at libraft's start does not, and is only delayed.
 */
static bool
is_refused(const struct iocb *request)
{
	return (request->aio_rw_flags & RWF_NOWAIT) != 0 && (request->aio_flags & IOCB_FLAG_RESFD) != 0;
}

long
syscall(long number, ...)
{
	long (*next)(long, ...) = dlsym(RTLD_NEXT, "syscall");
	long a[6];
	va_list list;

	va_start(list, number);
	for (int i = 0; i < 6; i++)
		a[i] = va_arg(list, long);
	va_end(list);
	if (number == SYS_io_submit && is_slow() && is_refused(*(struct iocb **) a[2]))
	{
		errno = EAGAIN;
		return -1;
	}
	if ((number == SYS_io_submit || number == SYS_fsync || number == SYS_fdatasync) && is_slow())
		delay();
	return next(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}

int
fsync(int file)
{
	return (int) syscall(SYS_fsync, file);
}

int
fdatasync(int file)
{
	return (int) syscall(SYS_fdatasync, file);
}
