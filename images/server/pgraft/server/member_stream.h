/*
 * member_stream.h
 *	  Finds and ends the streams of this primary's standbys, by the names they were admitted under (stream.h).
 */
#ifndef PGRAFT_MEMBER_STREAM_H
#define PGRAFT_MEMBER_STREAM_H

#include "access/xlogdefs.h"

#include "core/flow_control.h"
#include "core/state_machine.h"
#include "core/types.h"

/* Hashes a stream's name, ignoring case as synchronous_standby_names does. */
extern uint64 pgraft_stream_hash(const char *name);

/* The name under which a member confirms commits.  False if the log does not have its incarnation yet. */
extern bool pgraft_stream_name(const PgraftState *state, int32_t node_id, char *buf, size_t size);

/* The name under which an incomplete standby streams.  No commit waits for it (safety.md R3). */
extern void pgraft_incomplete_name(int32_t node_id, char *buf, size_t size);

/* The positions that this standby last reported on its stream.  All 0 if it is not connected or has not reported. */
extern PgraftReplayed pgraft_stream_progress(const char *name);
extern XLogRecPtr pgraft_stream_flushed(const char *name);

/* Signals all members' streams to end, except those with these hashes.  Returns true once no other is left. */
extern bool pgraft_streams_end_except(const uint64 *kept, int n);

#endif
