/*
 * rewind_listing.h
 *	  Keeps old WAL out of the list of files that pg_rewind reads from its source (decision 0028).
 *
 * pg_rewind copies every segment that its source lists, even one that the target has, and it has no option against that.
 * With a long WAL queue that would take hours, or would not fit.  So the server that is rewound names the segments that
 * it does not want, in its connection's setting pgraft_rewind.skip (images/server/node/data/rewind-wal.sh).
 */
#ifndef PGRAFT_REWIND_LISTING_H
#define PGRAFT_REWIND_LISTING_H

extern void pgraft_rewind_listing_install(void);

#endif
