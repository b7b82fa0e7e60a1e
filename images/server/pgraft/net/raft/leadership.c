/*
 * leadership.c
 *	  See leadership.h.
 */
#include "net/raft/leadership.h"

#include <string.h>

#include "net/config.h"
#include "net/raft/group.h"
#include "net/raft/log.h"
#include "net/raft/raft_node.h"

static struct raft_barrier barrier;
static bool barrier_pending;
static uint64_t barrier_sent_term;
static uint64_t certain_term;
static uint64_t named_term; /* the term in which this leader proposed a group id */

uint64_t
pgraft_leadership_term(void)
{
	return certain_term;
}

bool
pgraft_leadership_is_certain(void)
{
	return pgraft_raft_leads() && certain_term == pgraft_raft_term();
}

static void
leadership_begin(void)
{
	static PgraftEntry entry;

	certain_term = barrier_sent_term;
	memset(&entry, 0, sizeof entry);
	entry.type = PGRAFT_ENTRY_LEADER;
	pgraft_log_propose(&entry, NULL, 0);
}

static void
history_committed(uint64_t unused, bool committed)
{
	if (!committed)
		return;
	pgraft_group_recovered();
	leadership_begin();
}

/* A recovered group's log must not be used before it has the promotion history of the data. */
static void
commit_history(void)
{
	static PgraftEntry entry;
	int n = pgraft_config->n_recover_entries;

	memset(&entry, 0, sizeof entry);
	entry.type = PGRAFT_ENTRY_RECOVERED;
	entry.u.record.n_entries = n;
	if (n > 0)
		memcpy(entry.u.record.entries, pgraft_config->recover_entries, (size_t) n * sizeof entry.u.record.entries[0]);
	pgraft_log_propose(&entry, history_committed, 0);
}

static void
barrier_done(struct raft_barrier *unused, int status)
{
	barrier_pending = false;
	if (status != 0)
		barrier_sent_term = 0;
	else if (pgraft_group_is_recovering())
		commit_history();
	else
		leadership_begin();
}

/* A leader learns what is committed only by committing an entry of its own term, and libraft appends none. */
static void
send_barrier(void)
{
	uint64_t term = pgraft_raft_term();

	if (!pgraft_raft_leads() || barrier_pending || barrier_sent_term == term)
		return;
	if (raft_barrier(pgraft_raft(), &barrier, barrier_done) == 0)
	{
		barrier_pending = true;
		barrier_sent_term = term;
	}
}

/* The id distinguishes this group from a recovered one, or one formed by mistake with the same names and key. */
static void
name_group(void)
{
	static PgraftEntry entry;

	if (pgraft_log_state()->group_id[0] != '\0' || named_term == certain_term)
		return;
	memset(&entry, 0, sizeof entry);
	entry.type = PGRAFT_ENTRY_CONFIG;
	strcpy(entry.u.config.key, "group_id");
	strcpy(entry.u.config.value, pgraft_group_id());
	if (entry.u.config.value[0] == '\0' && !pgraft_group_new_id(entry.u.config.value))
		return;
	named_term = certain_term;
	pgraft_log_propose(&entry, NULL, 0);
}

void
pgraft_leadership_tick(void)
{
	send_barrier();
	if (pgraft_leadership_is_certain())
		name_group();
}
