/*
 * hang.h
 *	  Decides whether a server hangs, and what follows from that (safety.md R36).
 *
 * A part of the server hangs if something has waited for it all the time, and it has made no progress.  A part that is
 * idle, or slow, does not hang.
 */
#ifndef PGRAFT_HANG_H
#define PGRAFT_HANG_H

#include "core/state_machine.h"

/* What a login, a commit or a promotion needs.  A part that hangs may block the later ones, and never the reverse. */
typedef enum PgraftPart
{
	PGRAFT_PART_NONE = 0,
	PGRAFT_PART_LOG,  /* the process that reads the server's log */
	PGRAFT_PART_DISK, /* of pg_wal */
	PGRAFT_PART_LOCK, /* the holder of a lock that every login or commit takes */
	PGRAFT_PART_POSTMASTER,
	PGRAFT_PART_ROLE_WORKER,
	PGRAFT_N_PARTS
} PgraftPart;

/* One look at a part. */
typedef struct PgraftProgressSign
{
	bool awaited;  /* something waits for it */
	uint64_t mark; /* any change is progress */
} PgraftProgressSign;

/* All zero to begin.  The arrays are indexed by PgraftPart. */
typedef struct PgraftHangWatch
{
	int64_t looked_ms;
	PgraftProgressSign seen[PGRAFT_N_PARTS];
	int64_t waited_ms[PGRAFT_N_PARTS];
	bool hangs[PGRAFT_N_PARTS];
} PgraftHangWatch;

/* How long a part may go without progress in term.  stall_timeout_ms is that of R25, with its doublings. */
extern int64_t pgraft_hang_timeout(const PgraftState *state, uint64_t term, int64_t stall_timeout_ms);

/* Call several times a second.  Returns the part because of which the server hangs, or PGRAFT_PART_NONE. */
extern PgraftPart pgraft_hang_update(PgraftHangWatch *watch, const PgraftProgressSign signs[PGRAFT_N_PARTS],
									 int64_t timeout_ms, int64_t now_ms);

/* Does a new client wait in vain while this part hangs? */
extern bool pgraft_hang_blocks_clients(PgraftPart part, bool holds_commits);

/* The cause, as the status and the event gave_up have it. */
extern const char *pgraft_hang_cause(PgraftPart part);

typedef struct PgraftHangView
{
	PgraftPart part;
	bool leader; /* in current_term */
	uint64_t current_term;
	uint64_t promoting_term; /* as in PgraftView */
	bool holds_commits;		 /* for a switchover */
	int32_t candidate;		 /* the sound server that could take over; 0: none */
	const PgraftState *state;
} PgraftHangView;

typedef enum PgraftHangAction
{
	PGRAFT_HANG_STAY = 0,
	PGRAFT_HANG_GIVE_UP, /* log an event, and transfer leadership to the candidate */
	PGRAFT_HANG_STOP	 /* end PostgreSQL, which restarts as a standby */
} PgraftHangAction;

extern PgraftHangAction pgraft_hang_decide(const PgraftHangView *view);

#endif
