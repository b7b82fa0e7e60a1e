/*
 * mailbox.h
 *	  Sends requests for cluster changes to the leader, through mailboxes in shared memory.
 *
 * A process fills in a mailbox and wakes the consensus worker.  The worker forwards the request to the leader, and
 * stores the outcome once this server has applied the change.  A process that stops waiting abandons its mailbox; the
 * change may still be made.  All functions take the shared lock themselves.
 */
#ifndef PGRAFT_MAILBOX_H
#define PGRAFT_MAILBOX_H

#include "core/request.h"
#include "net/status.h"
#include "server/shared.h"

/* Submits a request and waits, interruptibly.  On failure, ERROR with the outcome's SQLSTATE, message and hint. */
extern void pgraft_mailbox_call(const PgraftRequest *request);

/* Role worker: submits a request in one of its own mailboxes, without waiting.  False if that one is in use. */
extern bool pgraft_mailbox_post(int index, const PgraftRequest *request);

/* Role worker: reads the outcome and frees the mailbox.  False if there is no outcome yet. */
extern bool pgraft_mailbox_poll(int index, PgraftOutcome *outcome);

/* Does a session still owe its client an outcome?  It counts as sent once the session waits for the next command. */
extern bool pgraft_mailbox_replies_pending(void);

/* Consensus worker: start up, take the next request, store an outcome, report applied entries, shut down. */
extern void pgraft_mailboxes_begin(void);
extern bool pgraft_mailboxes_take(PgraftRequest *request, uint64 *ticket, bool *abandoned);
extern void pgraft_mailboxes_settle(uint64_t ticket, const PgraftOutcome *outcome);
extern void pgraft_mailboxes_applied(const PgraftRaftStatus *raft);
extern void pgraft_mailboxes_end(void);

#endif
