/*
 * watch.h
 *	  The second form of pgraft-lookup, which watches the servers that the pool leads to.
 */
#ifndef WATCH_H
#define WATCH_H

#include <stddef.h>

/* watch.c: tells pgraft-pooler whether a server's free connections are low.  It never returns. */
extern void watch_servers(const char *state_file, const char *connection_string);

/* reach.c: tells the exporter whether a server has answered lately. */
extern void begin_to_tell_reach(void);
extern void note_reached(void);
extern long long monotonic_ms(void);

/* waiting.c: counts the clients that wait for a pool.  The line is empty while their number is unknown. */
extern void begin_to_count_waiting(const char *connection_string);
extern void describe_waiting(char *line, size_t size);

#endif
