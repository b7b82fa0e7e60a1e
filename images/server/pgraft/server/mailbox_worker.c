/*
 * mailbox_worker.c
 *	  See mailbox.h: the consensus worker's side.
 *
 * If the worker exits, the requests it had taken get the outcome "unsure", at its exit or when the next worker starts.
 * The next worker takes the remaining ones.
 */
#include "postgres.h"

#include "server/mailbox.h"

/* Number of mailboxes that wait for the log to be applied. */
static int n_settled;

/* Caller holds the lock. */
static void
finish(PgraftMailbox *mailbox)
{
	n_settled -= mailbox->settled;
	mailbox->settled = false;
	mailbox->state = PGRAFT_MAILBOX_DONE;
	SetLatch(mailbox->latch);
}

static void
finish_as_unsure(PgraftMailbox *mailbox)
{
	memset(&mailbox->outcome, 0, sizeof mailbox->outcome);
	mailbox->outcome.code = PGRAFT_OUTCOME_UNSURE;
	strlcpy(
		mailbox->outcome.message,
		"the consensus worker of this server stopped before it had an answer: the change may or may not have been made",
		sizeof mailbox->outcome.message);
	strlcpy(mailbox->outcome.hint, "Check with SELECT * FROM pgraft_get_nodes() and pgraft_get_config().",
			sizeof mailbox->outcome.hint);
	finish(mailbox);
}

void
pgraft_mailboxes_end(void)
{
	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	for (int i = 0; i < PGRAFT_MAILBOXES; i++)
	{
		PgraftMailbox *mailbox = &pgraft_shared->mailboxes[i];

		if (mailbox->state == PGRAFT_MAILBOX_TAKEN && mailbox->settled)
			finish(mailbox);
		else if (mailbox->state == PGRAFT_MAILBOX_TAKEN)
			finish_as_unsure(mailbox);
		else if (mailbox->state == PGRAFT_MAILBOX_ABANDONED)
			mailbox->state = PGRAFT_MAILBOX_FREE;
	}
	LWLockRelease(pgraft_shared->lock);
}

void
pgraft_mailboxes_begin(void)
{
	pgraft_mailboxes_end();
	n_settled = 0; /* the previous worker counted them, in its own memory */
}

bool
pgraft_mailboxes_take(PgraftRequest *request, uint64 *ticket, bool *abandoned)
{
	PgraftMailbox *next = NULL;

	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	for (int i = 0; i < PGRAFT_MAILBOXES; i++)
	{
		PgraftMailbox *mailbox = &pgraft_shared->mailboxes[i];

		if ((mailbox->state == PGRAFT_MAILBOX_POSTED || mailbox->state == PGRAFT_MAILBOX_ABANDONED) &&
			(next == NULL || mailbox->ticket < next->ticket))
			next = mailbox;
	}
	if (next != NULL)
	{
		*request = next->request;
		*ticket = next->ticket;
		*abandoned = next->state == PGRAFT_MAILBOX_ABANDONED;
		n_settled -= *abandoned && next->settled;
		next->state = *abandoned ? PGRAFT_MAILBOX_FREE : PGRAFT_MAILBOX_TAKEN;
	}
	LWLockRelease(pgraft_shared->lock);
	return next != NULL;
}

void
pgraft_mailboxes_settle(uint64_t ticket, const PgraftOutcome *outcome)
{
	const PgraftRaftStatus *raft = &pgraft_shared->raft;

	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	for (int i = 0; i < PGRAFT_MAILBOXES; i++)
	{
		PgraftMailbox *mailbox = &pgraft_shared->mailboxes[i];

		if (mailbox->state != PGRAFT_MAILBOX_TAKEN || mailbox->ticket != ticket || mailbox->settled)
			continue;
		mailbox->outcome = *outcome;
		mailbox->settled = outcome->code == PGRAFT_OUTCOME_DONE && outcome->index > raft->last_applied &&
						   raft->role != PGRAFT_RAFT_UNAVAILABLE;
		if (mailbox->settled)
			n_settled++;
		else
			finish(mailbox);
	}
	LWLockRelease(pgraft_shared->lock);
}

/* A removed server applies no more entries, so its requests do not wait for the log. */
void
pgraft_mailboxes_applied(const PgraftRaftStatus *raft)
{
	if (n_settled == 0)
		return;
	LWLockAcquire(pgraft_shared->lock, LW_EXCLUSIVE);
	for (int i = 0; i < PGRAFT_MAILBOXES; i++)
	{
		PgraftMailbox *mailbox = &pgraft_shared->mailboxes[i];

		if (mailbox->state == PGRAFT_MAILBOX_TAKEN && mailbox->settled &&
			(mailbox->outcome.index <= raft->last_applied || raft->role == PGRAFT_RAFT_UNAVAILABLE))
			finish(mailbox);
	}
	LWLockRelease(pgraft_shared->lock);
}
