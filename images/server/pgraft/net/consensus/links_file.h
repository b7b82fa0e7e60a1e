/*
 * links_file.h
 *	  The file by which the entry point sets the links (core/links.h), and learns that they are in force.
 *
 * Owns: <links file>.used, which has this process's id and the name of the links that it uses.
 * Called by: network.c.
 */
#ifndef PGRAFT_LINKS_FILE_H
#define PGRAFT_LINKS_FILE_H

#include "core/links.h"

/* The links at startup: PGRAFT_LINKS_ACCEPT if no file is configured.  Fatal if it cannot be used. */
extern PgraftLinks pgraft_links_file_begin(void);

/* Returns `present`, and logs the reason, if the file cannot be used. */
extern PgraftLinks pgraft_links_file_reread(PgraftLinks present);

/* Call when these links are in force. */
extern void pgraft_links_file_confirm(PgraftLinks links);

#endif
