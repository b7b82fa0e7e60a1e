/*
 * history_file.c
 *	  Fuzzes pgraft.chain.  An accepted history must survive a round trip.  The checksum would reject nearly every
 *	  input, so each is also parsed without its first line.
 */
#include "fuzz/fuzz.h"

#include "core/history_file.h"

static PgraftPromotion entries[PGRAFT_MAX_PROMOTIONS];
static PgraftPromotion entries_again[PGRAFT_MAX_PROMOTIONS];

static void
ascending(int n)
{
	for (int i = 0; i < n; i++)
	{
		HOLDS(entries[i].term > 0 && entries[i].node_id > 0 && entries[i].parent > 0);
		HOLDS(entries[i].parent < entries[i].timeline);
		HOLDS(i == 0 || (entries[i - 1].term < entries[i].term && entries[i - 1].timeline < entries[i].timeline));
	}
}

static void
check_round_trip(int n)
{
	static char text[PGRAFT_HISTORY_TEXT_SIZE];
	char err[256];

	HOLDS(pgraft_history_format(entries, n, text, sizeof text) == strlen(text));
	HOLDS(pgraft_history_parse(text, entries_again, PGRAFT_MAX_PROMOTIONS, err, sizeof err) == n);
	HOLDS(entries_equal(entries, entries_again, n));
}

static void
read_history(const char *text)
{
	char err[256] = "";
	int n = pgraft_history_parse(text, entries, PGRAFT_MAX_PROMOTIONS, err, sizeof err);

	HOLDS((n < 0) == (err[0] != '\0'));
	if (n >= 0)
	{
		ascending(n);
		check_round_trip(n);
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = as_text((FuzzInput){.data = data, .size = size});
	const char *behind = strchr(text, '\n');

	read_history(text);
	if (behind != NULL)
		read_history(behind + 1);
	free(text);
	return 0;
}
