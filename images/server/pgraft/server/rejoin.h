/*
 * rejoin.h
 *	  Reads and writes <pgraft.data_dir>/rejoin.  core/rejoin_file.h has the format.
 */
#ifndef PGRAFT_REJOIN_H
#define PGRAFT_REJOIN_H

#include "core/rejoin_file.h"

/* Returns false if there is no file.  ERROR if it is unreadable or damaged. */
extern bool pgraft_rejoin_load(PgraftRejoin *rejoin);

/* Both are durable on return.  ERROR on failure. */
extern void pgraft_rejoin_save(const PgraftRejoin *rejoin);
extern void pgraft_rejoin_remove(void);

#endif
