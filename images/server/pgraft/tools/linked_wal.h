/*
 * linked_wal.h
 *	  Repairs a pg_wal in which several names share a file (safety.md R27).
 */
#ifndef PGRAFT_LINKED_WAL_H
#define PGRAFT_LINKED_WAL_H

#include "tools/data_directory.h"

/*
 * Gives every name in pg_wal a file of its own.  A segment that was overwritten through another name is removed with
 * the WAL before it.  If recovery needs it, a clone is requested in rejoin_file instead.  directory is the data
 * directory, and PostgreSQL must be stopped.  An interrupted call is completed by the next one.
 */
extern void pgraft_separate_linked_wal(const PgraftData *data, const char *directory, const char *rejoin_file);

#endif
