/*
 * links.c
 *	  See links.h.
 */
#include "core/links.h"

#include <string.h>

static const char *const links_names[] = {
	[PGRAFT_LINKS_ACCEPT] = "accept",
	[PGRAFT_LINKS_DIAL] = "dial",
	[PGRAFT_LINKS_REQUIRE] = "require",
};

const char *
pgraft_links_name(PgraftLinks links)
{
	return links_names[links];
}

bool
pgraft_links_parse(const char *text, PgraftLinks *links)
{
	for (PgraftLinks one = PGRAFT_LINKS_ACCEPT; one <= PGRAFT_LINKS_REQUIRE; one++)
	{
		const size_t length = strlen(links_names[one]);

		if (strncmp(text, links_names[one], length) == 0 && strcmp(text + length, "\n") == 0)
		{
			*links = one;
			return true;
		}
	}
	return false;
}

bool
pgraft_links_allow_plain(PgraftLinks links, bool incoming)
{
	return incoming ? links != PGRAFT_LINKS_REQUIRE : links == PGRAFT_LINKS_ACCEPT;
}
