/*
 * waiting.c
 *	  Asks PgBouncer's console every second how many clients wait for a connection of a pool, and for how long.
 *
 * The console admits only this container's user, so the exporter cannot ask it.  reach.c passes the answer on.
 */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <libpq-fe.h>

#include "watch.h"

#define PAUSE_SECONDS 1
/* After this time without an answer, the numbers are unknown.  So a frozen PgBouncer does not seem to have no queue. */
#define VALID_MS 5000

typedef struct Waiting
{
	int clients;
	int longest_seconds;
	long long valid_until;
} Waiting;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static Waiting latest;

static int
number_in(const PGresult *pools, int row, const char *column)
{
	const char *text = PQgetvalue(pools, row, PQfnumber(pools, column));

	return text == NULL ? 0 : atoi(text);
}

static void
record(const PGresult *pools)
{
	Waiting sum = {.valid_until = monotonic_ms() + VALID_MS};

	for (int row = 0; row < PQntuples(pools); row++)
	{
		int seconds = number_in(pools, row, "maxwait");

		sum.clients += number_in(pools, row, "cl_waiting");
		if (seconds > sum.longest_seconds)
			sum.longest_seconds = seconds;
	}
	pthread_mutex_lock(&lock);
	latest = sum;
	pthread_mutex_unlock(&lock);
}

static void *
count_for_ever(void *connection_string)
{
	PGconn *console = PQconnectdb(connection_string);

	for (;;)
	{
		PGresult *pools = PQexec(console, "SHOW POOLS");

		if (PQresultStatus(pools) == PGRES_TUPLES_OK)
			record(pools);
		PQclear(pools);
		sleep(PAUSE_SECONDS);
		if (PQstatus(console) != CONNECTION_OK)
			PQreset(console);
	}
	return NULL;
}

/* In a thread, because the watch must not wait for PgBouncer, nor these numbers for a server. */
void
begin_to_count_waiting(const char *connection_string)
{
	pthread_t thread;

	if (pthread_create(&thread, NULL, count_for_ever, (void *) connection_string) != 0)
	{
		fputs("pgraft-lookup: cannot start the thread that counts the waiting clients\n", stderr);
		exit(1);
	}
}

void
describe_waiting(char *line, size_t size)
{
	Waiting copy;

	pthread_mutex_lock(&lock);
	copy = latest;
	pthread_mutex_unlock(&lock);
	line[0] = '\0';
	if (monotonic_ms() < copy.valid_until)
		snprintf(line, size, "waiting=%d %d\n", copy.clients, copy.longest_seconds);
}
