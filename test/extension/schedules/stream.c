/*
 * stream.c
 *	  Models the clients, and the non-Raft traffic between servers: reports, WAL and confirmations.
 */
#include <string.h>

#include "model.h"

bool
takes_part(const Server *s)
{
	return s->life == LIFE_UP || s->life == LIFE_VOTING;
}

bool
connected(int from, int to)
{
	return takes_part(&model.servers[from]) && takes_part(&model.servers[to]) && !model.cut[from][to];
}

/* Returns NULL if the queue is full, which loses the message. */
static Message *
send_message(MessageType type, const Server *from, int to)
{
	for (int i = 0; i < MAX_MESSAGES; i++)
	{
		Message *m = &model.messages[i];

		if (m->type != MESSAGE_FREE)
			continue;
		m->type = type;
		m->from = from->index;
		m->to = to;
		m->to_run = model.servers[to].run;
		m->incarnation = from->incarnation;
		m->at = soon(model.dice.delay_ms);
		return m;
	}
	return NULL;
}

static void
receive_report(Server *to, const Message *m)
{
	to->heard_at[m->from] = model.now;
	if (m->term == group_term(to))
		to->heard[m->from] = m->report;
}

static void
receive_wal(Server *to, const Message *m)
{
	if (to->following_term != m->term || to->session != m->session || to->wal.n != m->lsn || to->wal.n + m->n > MAX_WAL)
		return;
	memcpy(to->wal.record + to->wal.n, m->record, (size_t) m->n * sizeof(*m->record));
	to->wal.n += m->n;
	to->asked_wal_at = 0;
}

static void
receive_confirmation(Server *to, const Message *m)
{
	if (to->in_recovery || to->promoting_term != m->term)
		return;
	if (to->confirmed_by[m->from] != m->incarnation)
		to->confirmed[m->from] = 0;
	to->confirmed_by[m->from] = m->incarnation;
	if (to->confirmed[m->from] < m->lsn)
		to->confirmed[m->from] = m->lsn;
}

static void
deliver(const Message *m)
{
	Server *to = &model.servers[m->to];

	if (!connected(m->from, m->to) || to->run != m->to_run)
		return;
	switch (m->type)
	{
		case MESSAGE_REPORT:
			receive_report(to, m);
			break;
		case MESSAGE_WAL:
			receive_wal(to, m);
			break;
		case MESSAGE_CONFIRM:
			receive_confirmation(to, m);
			break;
		case MESSAGE_FREE:
			break;
	}
}

void
stream_deliver(void)
{
	for (int i = 0; i < MAX_MESSAGES; i++)
	{
		Message *m = &model.messages[i];

		if (m->type == MESSAGE_FREE || m->at > model.now)
			continue;
		deliver(m);
		m->type = MESSAGE_FREE;
	}
}

static void
send_ack(Server *s)
{
	int32_t leader = group_leader_of(s);
	Message *m;

	if (!s->formed || leader == 0 || leader == s->id || model.now - s->acked_at < ACK_INTERVAL_MS)
		return;
	s->acked_at = model.now;
	if (percent(model.dice.loss))
		return;
	m = send_message(MESSAGE_REPORT, s, leader - 1);
	if (m == NULL)
		return;
	m->term = group_term(s);
	m->report = s->report;
}

/* Requests the source's next flushed records, and retries if they do not arrive. */
static void
ask_for_wal(Server *s)
{
	Server *source = &model.servers[s->source];
	Message *m;
	int n;

	if (s->asked_wal_at != 0 && model.now - s->asked_wal_at < model.dice.delay_ms + ACK_INTERVAL_MS)
		return;
	if (!connected(s->source, s->index) || !connected(s->index, s->source))
		return;
	if (source->in_recovery || source->promoting_term != s->following_term)
		return;
	if (!is_prefix(&s->wal, s->wal.n, &source->wal))
	{
		fail("server %d streams onto another history: from server %d at %d", s->id, source->id, s->wal.n);
		return;
	}
	n = source->wal.flushed - s->wal.n;
	if (n <= 0 || (m = send_message(MESSAGE_WAL, source, s->index)) == NULL)
		return;
	m->term = s->following_term;
	m->session = s->session;
	m->lsn = s->wal.n;
	m->n = n > MAX_CHUNK ? MAX_CHUNK : n;
	memcpy(m->record, source->wal.record + m->lsn, (size_t) m->n * sizeof(*m->record));
	s->asked_wal_at = model.now;
}

/* R3: incomplete data confirms nothing. */
static void
confirm(Server *s)
{
	Message *m;

	if (!data_is_complete(s))
		return;
	if (model.now - s->confirmed_at < 10 || (m = send_message(MESSAGE_CONFIRM, s, s->source)) == NULL)
		return;
	s->confirmed_at = model.now;
	m->term = s->following_term;
#ifdef MUTANT_CONFIRM_UNFLUSHED
	m->lsn = s->wal.n;
#else
	m->lsn = s->wal.flushed;
#endif
}

void
stream_tick(Server *s)
{
	if (percent(model.dice.flush))
		s->wal.flushed = s->wal.n;
	send_ack(s);
	if (s->following_term == 0 || !s->in_recovery)
		return;
	ask_for_wal(s);
	confirm(s);
}

/* Clients write to any server that accepts commits, and are acknowledged once enough servers have the record. */
void
client_tick(Server *s)
{
	if (s->in_recovery)
		return;
	while (s->acknowledged < s->wal.n && setting_confirms(s, s->acknowledged + 1))
	{
		s->acknowledged++;
		if (s->wal.record[s->acknowledged - 1] & CLIENT_RECORD)
			note_acknowledged(s, s->acknowledged);
	}
	if (!s->serving || s->wal.n >= MAX_WAL - MAX_HAPPENED || !percent(model.dice.write))
		return;
	if (model.dice.lease_holds && !role_has_lease(s, 0))
		return;
	/* Otherwise the WAL array would be full before a primary without a setting gives up. */
	if (model.hanging && s->setting.configuration == 0)
		return;
	s->wal.record[s->wal.n++] = CLIENT_RECORD | model.next_record++;
}
