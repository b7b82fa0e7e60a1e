/*
 * object_ids.h
 *	  A new primary skips the file numbers that the old one may have used (safety.md R26).
 */
#ifndef PGRAFT_OBJECT_IDS_H
#define PGRAFT_OBJECT_IDS_H

/* Skips them durably, once in a run of PostgreSQL.  Any process may call it after recovery has ended. */
extern void pgraft_skip_object_ids(void);

#endif
