/*
 * watch.c
 *	  Asks each server that the pool leads to how many connections it has free.  Prints each change of the result:
 *
 *	 room enough	no server has been low for a while
 *	 room low		one has less than a third free
 *	 room sweep		one is about to be full; "room low" follows as soon as PgBouncer has closed its idle connections
 *
 * Only the server knows that number, because other poolers and direct clients use its connections too.
 *
 * The questions take the pool's own way, through pgraft-relay, which has the TLS settings.  The relay gives each new
 * connection to the next of its servers, and closes it when it no longer leads there.  So we connect until we have as
 * many different servers as the state file of pgraft-pooler names.
 */
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <libpq-fe.h>

#include "watch.h"

/* As in the relay. */
#define MAX_SERVERS 16
#define ANSWER_MS	3000
/* A server logs each login that it refuses, and each query that fails. */
#define RETRY_MS 2000
/* A firewall may block new connections, and leave the open ones alone. */
#define RENEW_MS 60000
/* The room that the expiry has just made must not end the expiry. */
#define LOW_MS 30000
/* PgBouncer looks for expired connections three times a second. */
#define SWEEP_MS 450
/* The fewer connections are free, the sooner we ask again.  This keeps ahead of 250 new connections a second. */
#define PAUSE_MS_PER_FREE 4
#define SHORTEST_PAUSE_MS 50
#define LONGEST_PAUSE_MS  1000

#define TOO_MANY_CONNECTIONS "53300"

/* scripts/operations/clients/companions.ts makes the function. */
static const char question[] = "SELECT server, free, usable FROM pgraft_pooler.room()";

typedef struct Watched
{
	PGconn *connection;
	char server[128]; /* "" until it has answered */
	int most_free;	  /* since the last sweep for its sake */
} Watched;

static Watched watched[MAX_SERVERS];
static int n_watched;
static long long low_until;
static bool needs_sweep;
static long long connect_at;

/* The first line is "target=" and the hosts, separated by spaces. */
static int
count_targets(const char *state_file)
{
	char line[4096];
	FILE *file = fopen(state_file, "r");
	int count = 0;

	if (file == NULL)
		return 0;
	if (fgets(line, sizeof line, file) != NULL && strtok(line, "=") != NULL)
	{
		while (count < MAX_SERVERS && strtok(NULL, " \n") != NULL)
			count++;
	}
	fclose(file);
	return count;
}

static bool
await(PGconn *connection, short events, long long deadline)
{
	struct pollfd wanted = {.fd = PQsocket(connection), .events = events};
	long long left = deadline - monotonic_ms();

	return left > 0 && poll(&wanted, 1, (int) left) > 0;
}

/* NULL if that fails.  A server that is too full to admit us has answered our question. */
static PGconn *
connect_to_next(const char *connection_string)
{
	/* The role has the other settings of our sessions. */
	const char *names[] = {"dbname", "options", NULL};
	const char *values[] = {connection_string, "-clocal_preload_libraries=", NULL};
	PGconn *connection = PQconnectStartParams(names, values, true);
	PostgresPollingStatusType status = PGRES_POLLING_WRITING;
	long long deadline = monotonic_ms() + ANSWER_MS;

	/* The words of an error depend on lc_messages. */
	PQsetErrorVerbosity(connection, PQERRORS_SQLSTATE);
	while (PQstatus(connection) != CONNECTION_BAD &&
		   await(connection, status == PGRES_POLLING_READING ? POLLIN : POLLOUT, deadline))
	{
		status = PQconnectPoll(connection);
		if (status == PGRES_POLLING_OK)
			return connection;
	}
	if (strstr(PQerrorMessage(connection), ":  " TOO_MANY_CONNECTIONS) != NULL)
	{
		note_reached();
		low_until = monotonic_ms() + LOW_MS;
	}
	PQfinish(connection);
	return NULL;
}

/* NULL if the server is silent. */
static PGresult *
ask(PGconn *connection)
{
	long long deadline = monotonic_ms() + ANSWER_MS;
	PGresult *answer = NULL;

	if (!PQsendQuery(connection, question))
		return NULL;
	do
	{
		while (!PQisBusy(connection))
		{
			PGresult *next = PQgetResult(connection);

			if (next == NULL)
				return answer;
			PQclear(answer);
			answer = next;
		}
	} while (await(connection, POLLIN, deadline) && PQconsumeInput(connection));
	PQclear(answer);
	return NULL;
}

/* A sweep delays new connections, so a server that stays nearly full gets another only when half of the rest is gone. */
static void
judge(Watched *one, int n_free, int n_usable)
{
	if (3 * n_free < n_usable)
		low_until = monotonic_ms() + LOW_MS;
	if (n_free > one->most_free)
		one->most_free = n_free;
	if (8 * n_free < n_usable && 2 * n_free < one->most_free)
	{
		one->most_free = n_free;
		needs_sweep = true;
	}
}

/* The server's free connections, or -1 if it does not tell them. */
static int
measure(Watched *one)
{
	PGresult *answer = ask(one->connection);
	int n_free = -1;

	if (answer != NULL && PQstatus(one->connection) == CONNECTION_OK)
		note_reached();
	if (PQresultStatus(answer) == PGRES_TUPLES_OK && PQntuples(answer) == 1)
	{
		snprintf(one->server, sizeof one->server, "%s", PQgetvalue(answer, 0, 0));
		n_free = atoi(PQgetvalue(answer, 0, 1));
		judge(one, n_free, atoi(PQgetvalue(answer, 0, 2)));
	}
	PQclear(answer);
	return n_free;
}

static bool
is_duplicate(int index)
{
	for (int other = 0; other < index; other++)
	{
		if (strcmp(watched[other].server, watched[index].server) == 0)
			return true;
	}
	return false;
}

static void
forget(int index)
{
	PQfinish(watched[index].connection);
	watched[index] = watched[--n_watched];
}

static void
connect_to_all(int n_targets, const char *connection_string)
{
	while (n_watched < n_targets && monotonic_ms() >= connect_at)
	{
		PGconn *connection = connect_to_next(connection_string);

		if (connection == NULL)
			connect_at = monotonic_ms() + RETRY_MS;
		else
			watched[n_watched++] = (Watched){.connection = connection};
	}
}

/* Returns the milliseconds until the next round. */
static int
measure_all(void)
{
	int pause_ms = LONGEST_PAUSE_MS;

	for (int index = 0; index < n_watched;)
	{
		bool is_new = watched[index].server[0] == '\0';
		int n_free = measure(&watched[index]);

		if (n_free < 0 || is_duplicate(index))
		{
			/* One that has worked is replaced at once: after a failover, all pools fill at the same time. */
			if (is_new)
				connect_at = monotonic_ms() + RETRY_MS;
			forget(index);
			continue;
		}
		if (n_free * PAUSE_MS_PER_FREE < pause_ms)
			pause_ms = n_free * PAUSE_MS_PER_FREE;
		index++;
	}
	return n_watched == 0 || pause_ms < SHORTEST_PAUSE_MS ? SHORTEST_PAUSE_MS : pause_ms;
}

static void
report(const char *room)
{
	static const char *reported = "enough";

	if (strcmp(room, reported) == 0)
		return;
	reported = room;
	printf("room %s\n", room);
	fflush(stdout);
}

void
watch_servers(const char *state_file, const char *connection_string)
{
	long long renew_at = monotonic_ms() + RENEW_MS;

	begin_to_tell_reach();
	for (;;)
	{
		int n_targets = count_targets(state_file);
		int pause_ms;

		if (n_watched > n_targets || monotonic_ms() >= renew_at)
		{
			while (n_watched > 0)
				forget(0);
			renew_at = monotonic_ms() + RENEW_MS;
		}
		connect_to_all(n_targets, connection_string);
		pause_ms = measure_all();
		if (needs_sweep)
		{
			report("sweep");
			usleep(SWEEP_MS * 1000);
			needs_sweep = false;
		}
		report(monotonic_ms() < low_until ? "low" : "enough");
		usleep(pause_ms * 1000);
	}
}
