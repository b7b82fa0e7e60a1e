/*
 * file_creators.h
 *	  Sessions whose open transactions may have created relation files.
 *
 * A switchover shuts the old primary down without abort records.  The files of a running CREATE INDEX or table rewrite
 * would then stay on every server for good.
 */
#ifndef PGRAFT_FILE_CREATORS_H
#define PGRAFT_FILE_CREATORS_H

/*
 * Sends them signal, which may be 0, and returns whether there are any.  Leaves out those whose commit is held, since
 * they are owed a clear error.
 */
extern bool pgraft_signal_file_creators(int signal);

#endif
