/*
 * new_numbers.c
 *	  See new_numbers.h.
 */
#include "tools/new_numbers.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/history_file.h"
#include "core/position.h"
#include "net/files.h"
#include "tools/log.h"

static int
read_primary(const char *path, PgraftPromotion *entries)
{
	static char text[PGRAFT_HISTORY_TEXT_SIZE];
	char why[256] = "it is empty";
	const int rc = pgraft_read_file(path, text, sizeof text);
	int n;

	if (rc != 0)
		pgraft_fail("could not read the primary's promotion history from %s: %s; ask the primary again", path,
					strerror(rc));
	n = pgraft_history_parse(text, entries, PGRAFT_MAX_PROMOTIONS, why, sizeof why);
	if (n < 1)
		pgraft_fail("the primary's promotion history cannot be used: %s; ask the primary again", why);
	return n;
}

static bool
is_in_both(const PgraftPromotion *entries, int n_entries, const PgraftPromotion *primary, int n_primary)
{
	for (int i = 0; i < n_entries; i++)
		for (int j = 0; j < n_primary; j++)
			if (entries[i].timeline == primary[j].timeline)
				return true;
	return false;
}

void
pgraft_print_new_numbers(const PgraftData *data, const char *primary_file)
{
	static PgraftPromotion primary[PGRAFT_MAX_PROMOTIONS];
	const int n_primary = read_primary(primary_file, primary);
	const int common = pgraft_entries_in_common(data->entries, data->n_entries, primary, n_primary);
	uint32_t newest = primary[n_primary - 1].timeline;

	if (common < 0)
		pgraft_fail("cannot determine where this data left the primary's history: copy the data again");
	if (!is_in_both(data->entries + common, data->n_entries - common, primary, n_primary))
		return;
	if (pgraft_data_newest_timeline(data) > newest)
		newest = pgraft_data_newest_timeline(data);
	for (int i = common; i < data->n_entries; i++)
		printf("%" PRIu32 "=%" PRIu32 "\n", data->entries[i].timeline, ++newest);
}
