/*
 * promises.h
 *	  A second record of what this member has promised its peers: its term, its vote and its log end (safety.md R4).
 *
 * libraft does not notice lost data. If a metadata file is truncated, it uses the previous one, with an older vote. If
 * the end of the log is missing, it uses the rest. A member whose libraft files are behind the file `promised` has lost
 * its Raft state.
 *
 * `promised` is written after libraft's own write is durable, and without fsync. After a power failure it may therefore
 * be behind, but it is never ahead: a lowered promise is synced before the log is truncated.
 */
#ifndef PGRAFT_PROMISES_H
#define PGRAFT_PROMISES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct PgraftPromise
{
	uint64_t term;
	uint64_t vote; /* node id; 0: none in this term */
	uint64_t last; /* index of the last acknowledged entry */
} PgraftPromise;

typedef struct PgraftPromises
{
	bool open; /* false: nothing is recorded */
	int fd;
	uint64_t number; /* sequence number of the newer of the two lines */
	PgraftPromise kept;
} PgraftPromises;

/* Durably creates a file with an empty promise. Returns 0 or an errno. */
extern int pgraft_promises_begin(PgraftPromises *promises, const char *path);

/* Opens an existing file. Returns false, with the reason in `why`, if it is unreadable or damaged. */
extern bool pgraft_promises_read(PgraftPromises *promises, const char *path, char *why, size_t why_size);

extern void pgraft_promises_close(PgraftPromises *promises);

/* Records a promise. Returns 0 or an errno. */
extern int pgraft_promises_keep(PgraftPromises *promises, const PgraftPromise *promise);

/* Does the state found in libraft's files keep the promise? If not, `why` has the reason. */
extern bool pgraft_promise_is_kept(const PgraftPromise *promised, const PgraftPromise *found, char *why,
								   size_t why_size);

#endif
