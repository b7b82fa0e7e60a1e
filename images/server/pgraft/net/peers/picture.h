/*
 * picture.h
 *	  Measures whom this server reaches, and exchanges that with the other members (core/reach_rows.h).
 *
 * Owns: the rows of all servers.
 * Called by: consensus/.
 *
 * The peer connection shows whether the Raft port is reached. PostgreSQL's port is checked with knock.h, and only while
 * the member's own row says that it runs PostgreSQL: otherwise a refusal would say nothing about the link.
 */
#ifndef PGRAFT_PICTURE_H
#define PGRAFT_PICTURE_H

#include <uv.h>

#include "core/reach_rows.h"

extern void pgraft_picture_init(uv_loop_t *loop);

/* A dial succeeded. */
extern void pgraft_picture_connected(int32_t node_id);

/* Takes the rows that a member sent. */
extern void pgraft_picture_receive(const PgraftRelayedRows *received);

/* Sets the flag in this server's row. A change is sent at once. */
extern void pgraft_picture_set_hung(bool hung);

/* Does that server's row say so? */
extern bool pgraft_picture_is_hung(int32_t node_id);

extern void pgraft_picture_draw(PgraftPicture *picture);

#endif
