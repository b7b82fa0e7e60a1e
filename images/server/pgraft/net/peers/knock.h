/*
 * knock.h
 *	  Checks whether a remote port answers, without giving the process behind it a connection.
 *
 * Owns: one socket for each node id, while its check lasts.
 * Called by: picture.c.
 */
#ifndef PGRAFT_KNOCK_H
#define PGRAFT_KNOCK_H

#include <netinet/in.h>
#include <stdbool.h>
#include <uv.h>

/* A refusal is no answer: a firewall may reject as well as drop. */
typedef void (*PgraftKnocked)(int32_t node_id, bool answered);

/*
 * Starts a check, unless the last one of this node is still running.  That one fails if it is older than timeout_ms.
 * Nothing is reported if this process is out of file descriptors.
 */
extern void pgraft_knock(uv_loop_t *loop, int32_t node_id, const struct sockaddr_in *address, int64_t timeout_ms,
						 PgraftKnocked knocked);

#endif
