/*
 * event_queue.h
 *	  Local events, kept durably in <pgraft.data_dir>/events until the leader has committed them to the log.
 *
 * Only the role worker writes the file.  Other processes leave a note in shared memory.
 */
#ifndef PGRAFT_EVENT_QUEUE_H
#define PGRAFT_EVENT_QUEUE_H

#include "core/state_machine.h"

/* Any process, also during shutdown.  Never fails: drops the oldest note if the buffer is full. */
extern void pgraft_note_event(PgraftEventType type, uint64_t term, const char *detail);

/* Role worker, at startup.  An unreadable file is logged and replaced. */
extern void pgraft_events_load(void);

/* Role worker: saves the notes to the file.  Call it before stopping the server, too. */
extern void pgraft_events_save(void);

/* Role worker, on each tick: saves the notes, and sends the oldest unlogged event to the leader, if one is known. */
extern void pgraft_events_tick(int32_t leader_id, const PgraftState *state);

#endif
