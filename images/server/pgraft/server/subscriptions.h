/*
 * subscriptions.h
 *	  Keeps logical subscriptions from confirming more to their publisher than a majority of the servers has.
 */
#ifndef PGRAFT_SUBSCRIPTIONS_H
#define PGRAFT_SUBSCRIPTIONS_H

/* From _PG_init. */
extern void pgraft_subscriptions_guard(void);

/* Call before each commit.  A worker's first one waits until all earlier changes are on a majority. */
extern void pgraft_subscription_begin(void);

/*
 * Call after each commit or PREPARE.  If the wait for a majority was interrupted, the worker exits without reporting.
 */
extern void pgraft_subscription_committed(void);
extern void pgraft_subscription_prepared(void);

#endif
