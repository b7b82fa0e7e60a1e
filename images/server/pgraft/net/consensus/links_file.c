/*
 * links_file.c
 *	  See links_file.h.
 */
#include "net/consensus/links_file.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "net/config.h"
#include "net/files.h"

static const char *written; /* the word in <links file>.used */

static void
write_used(const char *word)
{
	char path[sizeof pgraft_config->links_file + 8];
	char text[64];
	int rc;

	if (pgraft_config->links_file[0] == '\0' || word == written)
		return;
	snprintf(path, sizeof path, "%s.used", pgraft_config->links_file);
	rc = pgraft_write_unsynced(path, text, (size_t) snprintf(text, sizeof text, "%d %s\n", (int) getpid(), word));
	if (rc == 0)
		written = word;
	else
		pgraft_logf("could not write \"%s\": %s", path, strerror(rc));
}

/* Returns why it cannot be used, or NULL. */
static const char *
read_links(PgraftLinks *links)
{
	char text[16];
	int rc;

	if (pgraft_config->links_file[0] == '\0')
		return NULL;
	rc = pgraft_read_file(pgraft_config->links_file, text, sizeof text);
	if (rc != 0)
		return strerror(rc);
	return pgraft_links_parse(text, links) ? NULL : "it must have one line: accept, dial or require";
}

PgraftLinks
pgraft_links_file_begin(void)
{
	PgraftLinks links = PGRAFT_LINKS_ACCEPT;
	const char *why;

	/* Before the read: a writer that finds no live process there knows that the next one reads its text. */
	write_used("unknown");
	why = read_links(&links);
	if (why != NULL)
		pgraft_fatal("use pgraft.links_file", why);
	return links;
}

PgraftLinks
pgraft_links_file_reread(PgraftLinks present)
{
	const char *why = read_links(&present);

	if (why != NULL)
		pgraft_logf("could not use pgraft.links_file, so the links stay as they are: %s", why);
	return present;
}

void
pgraft_links_file_confirm(PgraftLinks links)
{
	write_used(pgraft_links_name(links));
}
