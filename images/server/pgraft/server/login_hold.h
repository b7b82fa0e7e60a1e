/*
 * login_hold.h
 *	  Delays logins at a newly elected server until it is the primary.
 *
 * Otherwise a client in search of the primary would find it read-only, try the next server and come back.  That
 * reconnect storm takes the CPU time that the promotion needs.
 */
#ifndef PGRAFT_LOGIN_HOLD_H
#define PGRAFT_LOGIN_HOLD_H

#include "server/role_steps.h"

/* Call after authentication.  Returns when commits are accepted, the promotion is called off, or after 0.5 s. */
extern void pgraft_login_await_promotion(void);

/* Role worker, on each tick. */
extern void pgraft_logins_tick(const PgraftTick *tick, PgraftAction action);

#endif
