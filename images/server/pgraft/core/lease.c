/*
 * lease.c
 *	  See lease.h.
 */
#include "core/lease.h"

/* Counts the voters that acknowledged a heartbeat sent at since_ms or later. */
static int
acked_since(const int64_t *acked_ms, int n, int64_t since_ms)
{
	int count = 0;

	for (int i = 0; i < n; i++)
		count += acked_ms[i] >= since_ms;
	return count;
}

int64_t
pgraft_lease_until(const int64_t *acked_ms, int n, int64_t timeout_ms)
{
	int64_t newest = 0;

	for (int i = 0; i < n; i++)
		if (acked_ms[i] > newest && acked_since(acked_ms, n, acked_ms[i]) > n / 2)
			newest = acked_ms[i];
	return newest == 0 ? 0 : newest + timeout_ms;
}
