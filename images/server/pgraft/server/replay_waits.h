/*
 * replay_waits.h
 *	  Keeps replay from waiting while this standby confirms no commits.
 *
 * Only the startup process starts a WAL receiver, and only after it has replayed all local WAL.  A pause, a conflict or
 * recovery_min_apply_delay would therefore keep the standby away, and with it every commit that needs it.
 */
#ifndef PGRAFT_REPLAY_WAITS_H
#define PGRAFT_REPLAY_WAITS_H

#include <stdbool.h>

/* From _PG_init. */
extern void pgraft_replay_waits_install(void);

/* Role worker, on each tick while the standby has to replay: ends a pause and conflicts, and suspends the delay. */
extern void pgraft_replay_hurry(void);

/* Role worker, on the other ticks of a following standby: lets the delay apply again. */
extern void pgraft_replay_allow_delay(void);

#endif
