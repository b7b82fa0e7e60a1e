/*
 * leadership_log.h
 *	  Reports elections and leadership changes: step by step in the server log, and as events.
 */
#ifndef PGRAFT_LEADERSHIP_LOG_H
#define PGRAFT_LEADERSHIP_LOG_H

#include "net/status.h"

extern void pgraft_log_leadership(const PgraftRaftStatus *before, const PgraftRaftStatus *now);

#endif
