/*
 * gauges.c
 *	  Reads what the entry point has measured (node/loop/gauges.sh).  The file is in memory, so no disk can hold up Raft.
 */
#include <inttypes.h>
#include <stdio.h>

#include "net/health/health_private.h"

#define GAUGES_FILE "/dev/shm/pgraft-node.gauges"

PgraftGauges
pgraft_read_gauges(void)
{
	PgraftGauges gauges;
	FILE *file = fopen(GAUGES_FILE, "re");
	int found = 0;

	if (file != NULL)
	{
		found = fscanf(file, "%" SCNd64 " %" SCNd64 " %" SCNd64 " %" SCNd64, &gauges.free_bytes, &gauges.size_bytes,
					   &gauges.certificate_from, &gauges.certificate_until);
		fclose(file);
	}
	return found == 4 ? gauges : (PgraftGauges){0};
}
