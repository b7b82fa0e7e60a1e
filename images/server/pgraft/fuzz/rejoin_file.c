/*
 * rejoin_file.c
 *	  Fuzzes the rejoin file.  An accepted file must survive a round trip, and its numbers must be plain digits.
 */
#include "fuzz/fuzz.h"

#include "core/rejoin_file.h"

static bool
begins_with(const char *line, const char *key)
{
	return strncmp(line, key, strlen(key)) == 0;
}

/* A server never writes the signs, prefixes and leading blanks that sscanf() accepts, so they indicate damage. */
static void
numbers_are_digits(const char *text)
{
	for (const char *line = text; *line != '\0'; line = strchr(line, '\n') + 1)
	{
		const char *value = strchr(line, ' ') + 1;

		if (begins_with(line, "node ") || begins_with(line, "port ") || begins_with(line, "term "))
			HOLDS(value[strspn(value, "0123456789")] == '\n');
		if (begins_with(line, "until ") || begins_with(line, "end "))
			HOLDS(value[strspn(value, "0123456789ABCDEFabcdef/")] == '\n');
	}
}

/* The last line of a key wins.  A number that is too large must be rejected, not truncated. */
static void
term_fits(const char *text, uint64_t term)
{
	char digits[32];
	const char *found = NULL;

	for (const char *line = text; *line != '\0'; line = strchr(line, '\n') + 1)
		if (begins_with(line, "term "))
			found = line + strlen("term ");
	if (found == NULL)
		return;
	while (found[0] == '0' && found[1] != '\n')
		found++;
	snprintf(digits, sizeof digits, "%llu\n", (unsigned long long) term);
	HOLDS(begins_with(found, digits));
}

static void
check_round_trip(const PgraftRejoin *rejoin)
{
	PgraftRejoin again;
	char text[PGRAFT_REJOIN_TEXT_SIZE];
	char err[256];

	HOLDS(pgraft_rejoin_format(rejoin, text, sizeof text) == strlen(text));
	HOLDS(pgraft_rejoin_parse(text, &again, err, sizeof err));
	HOLDS(again.clone == rejoin->clone && again.state == rejoin->state && again.incomplete == rejoin->incomplete);
	HOLDS(again.node_id == rejoin->node_id && again.port == rejoin->port && strcmp(again.host, rejoin->host) == 0);
	HOLDS(again.term == rejoin->term && again.until_lsn == rejoin->until_lsn);
	HOLDS(again.old.end_lsn == rejoin->old.end_lsn && again.old.n_entries == rejoin->old.n_entries);
	HOLDS(entries_equal(again.old.entries, rejoin->old.entries, again.old.n_entries));
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = as_text((FuzzInput){.data = data, .size = size});
	PgraftRejoin rejoin;
	char err[256] = "";

	if (pgraft_rejoin_parse(text, &rejoin, err, sizeof err))
	{
		HOLDS(rejoin.state >= PGRAFT_REJOIN_REQUESTED && rejoin.state <= PGRAFT_REJOIN_DONE);
		HOLDS(rejoin.node_id >= 0 && rejoin.node_id <= PGRAFT_MAX_NODES);
		HOLDS(strpbrk(rejoin.host, " \t\r\n") == NULL);
		numbers_are_digits(text);
		term_fits(text, rejoin.term);
		check_round_trip(&rejoin);
	}
	else
		HOLDS(err[0] != '\0');
	free(text);
	return 0;
}
