/*
 * history_file.h
 *	  The text of <data directory>/pgraft.chain: the promotions in this data's history (safety.md R1).
 *
 * One link a line, oldest first: "timeline term fork_lsn parent_timeline node_id", fork_lsn as PostgreSQL writes it (0/3000148, "0/0"
 * while unknown); '#' begins a comment line.  Text, so that an operator can read it.  The first line, a comment,
 * ends with ", crc32 " and the CRC-32 (IEEE) of all lines behind it, in hex; one without is believed as it is.
 */
#ifndef PGRAFT_HISTORY_FILE_H
#define PGRAFT_HISTORY_FILE_H

#include "core/types.h"

/* Returns the length written (without NUL), or 0 if it does not fit. */
extern size_t pgraft_history_format(const PgraftPromotion *entries, int n, char *buf, size_t size);

/* Returns the number of links, or -1 with a reason in err: a line that is no link, terms or timelines not ascending, too many. */
extern int pgraft_history_parse(const char *text, PgraftPromotion *entries, int max, char *err, size_t err_size);

/* One link up to the end of its line; *text is behind it afterwards.  false: it is none. */
extern bool pgraft_take_history_entry(const char **text, PgraftPromotion *entry);

/*
 * That of the last link's timeline.  Returns the length written (without NUL); 0 if it does not fit, or the links do not tell: the oldest are
 * forgotten, or a fork is not known yet.
 */
extern size_t pgraft_timeline_history_format(const PgraftPromotion *entries, int n, char *buf, size_t size);

#endif
