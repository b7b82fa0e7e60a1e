/*
 * links.h
 *	  How far the connections between servers use TLS.
 *
 * A cluster goes through the values in order, and finishes each step on all servers before the next.  Servers on adjacent
 * steps reach each other.  No server falls back to plain text because TLS failed.
 */
#ifndef PGRAFT_LINKS_H
#define PGRAFT_LINKS_H

#include <stdbool.h>

typedef enum PgraftLinks
{
	PGRAFT_LINKS_ACCEPT = 0, /* dials in plain text, accepts both */
	PGRAFT_LINKS_DIAL,		 /* dials with TLS, accepts both */
	PGRAFT_LINKS_REQUIRE	 /* dials with TLS, refuses plain text */
} PgraftLinks;

extern const char *pgraft_links_name(PgraftLinks links);

/* Parses a name and its line end.  Anything else returns false, and leaves *links alone. */
extern bool pgraft_links_parse(const char *text, PgraftLinks *links);

extern bool pgraft_links_allow_plain(PgraftLinks links, bool incoming);

#endif
