/*
 * stream.h
 *	  Decides which WAL streams may confirm commits (safety.md R10).
 */
#ifndef PGRAFT_STREAM_H
#define PGRAFT_STREAM_H

#include "libpq/libpq-be.h"

/* The term in "-c pgraft.follow_term=N" of a connection's options; 0 if absent. */
extern uint64 pgraft_followed_term(const char *options);

/*
 * Call in a walsender right after authentication.  A member's standby names the promotion it follows
 * (pgraft.follow_term), and confirms under its name, which it holds exclusively.  Other clients may stream but confirm
 * nothing.  Waits while this server is being promoted.  FATAL if the name is in use, or if this server is not the
 * primary of that promotion.
 */
extern void pgraft_stream_admit(const Port *port);

#endif
