/*
 * preference.c
 *	  See preference.h.
 */
#include "core/preference.h"

#include <string.h>

/* A preferred server that has led this long has not failed its return. */
#define PROVEN_MS (10 * 60 * 1000)

#define ALL_NODES ((PgraftNodeSet) ((1u << (PGRAFT_MAX_NODES + 1)) - 2))

bool
pgraft_preference_parse(const char *text, PgraftNodeSet *nodes)
{
	*nodes = 0;
	if (*text == '\0')
		return true;
	for (;; text += 2)
	{
		if (text[0] < '1' || text[0] > '0' + PGRAFT_MAX_NODES)
			return false;
		*nodes |= PGRAFT_NODE(text[0] - '0');
		if (text[1] != ',')
			return text[1] == '\0';
	}
}

void
pgraft_preference_format(PgraftNodeSet nodes, char text[PGRAFT_PREFERENCE_SIZE])
{
	size_t length = 0;

	for (int32_t id = 1; id <= PGRAFT_MAX_NODES; id++)
	{
		if ((nodes & PGRAFT_NODE(id)) == 0)
			continue;
		if (length > 0)
			text[length++] = ',';
		text[length++] = (char) ('0' + id);
	}
	text[length] = '\0';
}

bool
pgraft_is_preferred(const PgraftPreference *preference, int32_t node_id)
{
	return node_id >= 1 && node_id <= PGRAFT_MAX_NODES && (preference->nodes & PGRAFT_NODE(node_id)) != 0;
}

bool
pgraft_preference_valid(const PgraftPreference *preference)
{
	return (preference->nodes & ~ALL_NODES) == 0 && preference->returns <= PGRAFT_MOST_RETURNS &&
		   preference->cause <= PGRAFT_TRANSFER_RETURN;
}

bool
pgraft_preference_set(PgraftPreference *preference, const PgraftEntry *config)
{
	PgraftNodeSet nodes;

	if (!pgraft_preference_parse(config->u.config.value, &nodes))
		return false;
	memset(preference, 0, sizeof(*preference));
	preference->nodes = nodes;
	if (nodes != 0)
		preference->since_ms = config->at_ms;
	return true;
}

/* A return counts when it begins, because one that is aborted has held up the commits too. */
void
pgraft_preference_transferred(PgraftPreference *preference, const PgraftEntry *transfer)
{
	if (preference->nodes == 0)
		return;
	preference->cause = transfer->u.cause;
	if (preference->cause == PGRAFT_TRANSFER_RETURN && preference->returns < PGRAFT_MOST_RETURNS)
		preference->returns++;
}

void
pgraft_preference_promoted(PgraftPreference *preference, int32_t former, const PgraftEntry *record)
{
	if (preference->nodes == 0)
		return;
	if (pgraft_is_preferred(preference, former) && record->at_ms > preference->since_ms &&
		(uint64_t) record->at_ms - (uint64_t) preference->since_ms >= PROVEN_MS)
		preference->returns = 0;
	if (preference->cause == PGRAFT_TRANSFER_MANUAL)
		preference->rests = !pgraft_is_preferred(preference, record->node_id);
	preference->cause = PGRAFT_TRANSFER_OTHER;
	preference->since_ms = record->at_ms;
}
