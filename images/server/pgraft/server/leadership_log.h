/*
 * leadership_log.h
 *	  Reports elections and leadership changes: step by step in the server log, and as events.
 */
#ifndef PGRAFT_LEADERSHIP_LOG_H
#define PGRAFT_LEADERSHIP_LOG_H

#include "net/status.h"

/* Consensus worker, with each new status: logs every step of an election once. */
extern void pgraft_log_leadership(const PgraftRaftStatus *before, const PgraftRaftStatus *now);

/* Consensus worker, when its status has changed: queues the events that only this server can observe. */
extern void pgraft_note_leadership(const PgraftRaftStatus *before, const PgraftRaftStatus *now);

#endif
