/*
 * wal_disk.h
 *	  Detects a hung disk under pg_wal.
 */
#ifndef PGRAFT_WAL_DISK_H
#define PGRAFT_WAL_DISK_H

#include <stdint.h>

/* How long processes have waited for WAL writes without any progress.  Call repeatedly, and not in recovery. */
extern int64_t pgraft_wal_disk_hangs_ms(int64_t now_ms);

#endif
