/*
 * pool.h
 *	  Lets the clients of a pool share this session without sharing its state (decision 0047).
 *
 * The session tells the pool its settings, and whether it has state that cannot move to another session.  The pool tells
 * the session when another client takes over, and gives it that client's settings.  interfaces.md has the messages.
 * Only pgraft_pool_install() is called in a session that does not belong to a pool.
 */
#ifndef PGRAFT_POOL_H
#define PGRAFT_POOL_H

#include "lib/stringinfo.h"

/* pool_session.c */
extern void pgraft_pool_install(void);

/*
 * pool_settings.c.  A list of settings is a name and a value for each, all with a closing zero byte.  The functions that
 * change settings need a transaction.
 */
extern void pgraft_pool_settings_begin(void);
/* Has a commit changed a setting since the last pgraft_pool_settings_list()?  The first is exact between transactions. */
extern bool pgraft_pool_settings_have_changed(void);
extern bool pgraft_pool_settings_were_committed(void);
/* Between transactions.  Returns false if the settings cannot move to another session. */
extern bool pgraft_pool_settings_list(StringInfo list);
/* `startup` and `session` each end at an empty name. */
extern void pgraft_pool_settings_restore(const char *startup, const char *session);

/* pool_kept.c */
extern void pgraft_pool_kept_begin(void);
/* Takes one of the server's places for kept sessions, or raises an error that names `what` needs it. */
extern void pgraft_pool_keep(const char *what);
/* Between transactions.  Returns whether the session must stay with its client, and frees its place if not. */
extern bool pgraft_pool_is_kept(bool for_settings);

/* pool_traces.c */
extern void pgraft_pool_traces_begin(void);
extern void pgraft_pool_note_parse(void);
extern void pgraft_pool_note_temporary_table(void);
extern void pgraft_pool_note_own_statements(void);
/* The client's session has become unlike those of the clients before it, so it must not use their plans. */
extern void pgraft_pool_drop_foreign_plans(void);
/* Whether the prepared statements have become unfit for other clients since the last call. */
extern bool pgraft_pool_take_own_statements(void);
extern void pgraft_pool_forget_client(bool plans_again);

/* pool_session.c: a transaction for the work between two of the client's.  An error in it ends the session. */
extern void pgraft_pool_start_transaction(void);
extern void pgraft_pool_commit(void);
extern bool pgraft_pool_has_transaction(void);

#endif
