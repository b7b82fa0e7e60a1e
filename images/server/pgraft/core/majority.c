/*
 * majority.c
 *	  See majority.h.
 */
#include "core/majority.h"

uint64_t
pgraft_reached_by_majority(const uint64_t *positions, int n)
{
	uint64_t greatest = 0;

	for (int i = 0; i < n; i++)
	{
		int count = 0;

		for (int j = 0; j < n; j++)
			count += positions[j] >= positions[i];
		if (count > n / 2 && positions[i] > greatest)
			greatest = positions[i];
	}
	return greatest;
}
