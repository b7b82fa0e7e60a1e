/*
 * new_numbers.h
 *	  Picks new numbers for timelines that collide with the primary's (safety.md R1).
 */
#ifndef PGRAFT_NEW_NUMBERS_H
#define PGRAFT_NEW_NUMBERS_H

#include "tools/data_directory.h"

/*
 * primary_file has the primary's promotion history.  If a timeline number collides, prints "old=new" for each timeline
 * that diverged from the primary.  The new numbers are higher than any in either history.
 */
extern void pgraft_print_new_numbers(const PgraftData *data, const char *primary_file);

#endif
