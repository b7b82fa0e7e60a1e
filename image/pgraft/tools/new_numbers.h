/*
 * new_numbers.h
 *	  Timelines of this data whose numbers the primary has given to promotions of its own (safety.md R1).
 */
#ifndef PGRAFT_NEW_NUMBERS_H
#define PGRAFT_NEW_NUMBERS_H

#include "tools/data_directory.h"

/*
 * Resolves collisions of timeline numbers with the primary, whose promotion history is in primary_file (safety.md R1).
 * If there is a collision, prints "old=new" for each timeline that diverged from the primary.  The new numbers are
 * higher than any in either history.
 */
extern void pgraft_print_new_numbers(const PgraftData *data, const char *primary_file);

#endif
