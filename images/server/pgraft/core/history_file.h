/*
 * history_file.h
 *	  The format of <data directory>/pgraft.chain, the promotion history of the data (safety.md R1).
 *
 * The file is text, so that an operator can read it.  Each line is one entry, oldest first:
 * "timeline term fork_lsn parent_timeline node_id".  fork_lsn has PostgreSQL's form (0/3000148, or 0/0 while unknown).
 * A line that starts with '#' is a comment.  The first line is a comment that ends with ", crc32 " and the hexadecimal
 * CRC-32 (IEEE) of all following lines.  A file without a checksum is accepted.
 */
#ifndef PGRAFT_HISTORY_FILE_H
#define PGRAFT_HISTORY_FILE_H

#include "core/text_writer.h"
#include "core/types.h"

/* Enough for the longest history. */
#define PGRAFT_HISTORY_TEXT_SIZE (PGRAFT_MAX_PROMOTIONS * 80 + 256)

/* Returns the length written (without NUL), or 0 if it does not fit. */
extern size_t pgraft_history_format(const PgraftPromotion *entries, int n, char *buf, size_t size);

/*
 * Returns the number of entries, or -1 with a reason in err: a wrong checksum, a malformed line, terms or timelines
 * that do not ascend, or more than max entries.
 */
extern int pgraft_history_parse(const char *text, PgraftPromotion *entries, int max, char *err, size_t err_size);

/* Appends one entry and its newline. */
extern void pgraft_write_history_entry(PgraftText *text, const PgraftPromotion *entry);

/* Parses one entry and advances *text past its newline.  Returns false if it is malformed. */
extern bool pgraft_take_history_entry(const char **text, PgraftPromotion *entry);

#endif
