/*
 * pause.c
 *	  See pause.h.
 */
#include "net/membership/pause.h"

#include <string.h>

#include "core/timed_pause.h"
#include "net/clock.h"
#include "net/config.h"
#include "net/raft/leadership.h"
#include "net/raft/raft_node.h"

bool
pgraft_pause_may_change(void)
{
	return pgraft_leadership_is_certain() && raft_last_applied(pgraft_raft()) == raft_last_index(pgraft_raft());
}

void
pgraft_pause_set(int seconds, PgraftProposalDone done, uint64_t ticket)
{
	static PgraftEntry entry;
	const PgraftState *state = pgraft_log_state();

	if (!state->failover_enabled && pgraft_pause_limit(state) == 0)
	{
		done(ticket, true);
		return;
	}
	if (seconds > 0)
	{
		const raft_index before = raft_last_index(pgraft_raft());

		pgraft_pause_announcement(&entry, seconds);
		entry.at_ms = pgraft_wall_ms();
		entry.term = pgraft_raft_term();
		entry.node_id = pgraft_config->self.node_id;
		pgraft_log_propose(&entry, NULL, 0);
		if (raft_last_index(pgraft_raft()) == before)
		{
			done(ticket, false);
			return;
		}
	}
	memset(&entry, 0, sizeof entry);
	entry.type = PGRAFT_ENTRY_CONFIG;
	strcpy(entry.u.config.key, "failover_enabled");
	strcpy(entry.u.config.value, seconds > 0 ? "false" : "true");
	pgraft_log_propose(&entry, done, ticket);
}

static void
pause_ended(uint64_t unused, bool committed)
{
	if (committed)
		pgraft_logf("a deploy has not ended its pause in time: failover is enabled again");
}

void
pgraft_pause_tick(void)
{
	static PgraftPauseWatch watch;
	const int32_t self = pgraft_config->self.node_id;

	if (pgraft_pause_is_over(&watch, pgraft_log_state(), self, pgraft_now_ms(), pgraft_wall_ms()) &&
		pgraft_pause_may_change())
		pgraft_pause_set(0, pause_ended, 0);
}
