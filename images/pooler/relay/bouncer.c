/*
 * bouncer.c
 *	  Writes orders about kept connections to the named pipe that PgBouncer reads.
 *
 * libuv queues what the pipe cannot take.  A write that blocks would stop all connections, and an order that is lost would
 * let an idle client block a switchover.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "relay.h"

/* Freed when it is written. */
typedef struct Order
{
	uv_write_t write;
	char line[32];
} Order;

static uv_pipe_t bouncer;

/* For reading too, so that it does not matter whether PgBouncer has opened the pipe yet. */
void
open_bouncer_pipe(const char *path)
{
	int descriptor;

	if (path == NULL)
		fail("open PgBouncer's pipe", "PGRAFT_BOUNCER_PIPE is not set");
	descriptor = open(path, O_RDWR);
	if (descriptor < 0)
		fail(path, strerror(errno));
	expect_done(uv_pipe_init(uv_default_loop(), &bouncer, 0), path);
	expect_done(uv_pipe_open(&bouncer, descriptor), path);
}

static void
order_written(uv_write_t *write, int status)
{
	free(write);
	expect_done(status, "write to PgBouncer");
}

void
order_bouncer(const char *word, uint64_t key)
{
	Order *order = malloc(sizeof *order);
	uv_buf_t text;

	if (order == NULL)
		fail("write to PgBouncer", "out of memory");
	snprintf(order->line, sizeof order->line, "%s %016" PRIx64 "\n", word, key);
	text = uv_buf_init(order->line, (unsigned int) strlen(order->line));
	expect_done(uv_write(&order->write, (uv_stream_t *) &bouncer, &text, 1, order_written), "write to PgBouncer");
}
