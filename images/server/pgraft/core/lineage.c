/*
 * lineage.c
 *	  See lineage.h.
 */
#include "core/lineage.h"

#include <string.h>

#define ID_LENGTH (PGRAFT_GROUP_SIZE - 1)

void
pgraft_lineage_push(PgraftLineage *lineage, const char *group_id)
{
	if (lineage->n < PGRAFT_LINEAGE_GROUPS)
		lineage->n++;
	memmove(lineage->groups[1], lineage->groups[0], (size_t) (lineage->n - 1) * PGRAFT_GROUP_SIZE);
	memcpy(lineage->groups[0], group_id, PGRAFT_GROUP_SIZE);
}

bool
pgraft_lineage_is_of(const PgraftLineage *lineage, const char *group_id)
{
	return lineage->n > 0 && strcmp(lineage->groups[0], group_id) == 0;
}

bool
pgraft_lineage_ends(const PgraftLineage *lineage, const char *group_id)
{
	for (int i = 0; i < lineage->n; i++)
		if (strcmp(lineage->groups[i], group_id) == 0)
			return i > 0;
	return false;
}

size_t
pgraft_lineage_format(const PgraftLineage *lineage, char *text)
{
	size_t length = 0;

	for (int i = 0; i < lineage->n; i++)
	{
		memcpy(text + length, lineage->groups[i], ID_LENGTH);
		length += ID_LENGTH;
		text[length++] = '\n';
	}
	text[length] = '\0';
	return length;
}

void
pgraft_lineage_parse(const char *text, PgraftLineage *lineage)
{
	memset(lineage, 0, sizeof *lineage);
	while (lineage->n < PGRAFT_LINEAGE_GROUPS && strspn(text, "0123456789abcdef") == ID_LENGTH &&
		   text[ID_LENGTH] == '\n')
	{
		memcpy(lineage->groups[lineage->n++], text, ID_LENGTH);
		text += ID_LENGTH + 1;
	}
}
