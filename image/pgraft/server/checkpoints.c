/*
 * checkpoints.c
 *	  The first checkpoint after a promotion.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "postmaster/bgwriter.h"

#include "net/clock.h"
#include "server/role_steps.h"

/* Delay of the first checkpoint, so that clients that waited for the promotion are served first. */
#define AFTER_PROMOTION_MS 500

/* No server can be rewound before the first checkpoint after a promotion, which PostgreSQL spreads over minutes. */
void
pgraft_step_checkpoint(PgraftTick *tick, uint64_t term)
{
	const int64_t now = pgraft_now_ms();

	if (tick->serving_term != term)
	{
		tick->serving_term = term;
		tick->checkpoint_owed = true;
		tick->checkpoint_ms = now + AFTER_PROMOTION_MS;
	}
	if (now < tick->checkpoint_ms || !tick->checkpoint_owed)
		return;
	RequestCheckpoint(CHECKPOINT_IMMEDIATE | CHECKPOINT_FORCE);
	tick->checkpoint_owed = false;
}
