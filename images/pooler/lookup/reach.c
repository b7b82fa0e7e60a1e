/*
 * reach.c
 *	  Each connection to port 5434 gets a line: 1 if a server has answered this pooler lately, and otherwise 0.
 *	  The line waiting=<clients> <seconds of the longest wait> follows, unless PgBouncer does not answer.
 *
 * The exporter asks here (images/exporter/pgraft-exporter), and the port is not published.  The primary could not tell
 * instead: a firewall that keeps a pooler from it keeps the exporter of that machine from it, too.
 */
#include <netinet/in.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "watch.h"

#define REACH_PORT 5434
/* Longer than a failover, and than the pauses between two questions. */
#define REACHED_MS 10000
#define RETRY_US   100000

static atomic_llong reached_until;
static int listener;

long long
monotonic_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * 1000LL + now.tv_nsec / 1000000;
}

void
note_reached(void)
{
	reached_until = monotonic_ms() + REACHED_MS;
}

static void *
answer_all(void *unused)
{
	for (;;)
	{
		int client = accept(listener, NULL, NULL);
		char waiting[48];
		char answer[64];
		int length;

		if (client < 0)
		{
			usleep(RETRY_US);
			continue;
		}
		describe_waiting(waiting, sizeof waiting);
		length = snprintf(answer, sizeof answer, "%d\n%s", monotonic_ms() < reached_until, waiting);
		send(client, answer, (size_t) length, MSG_NOSIGNAL | MSG_DONTWAIT);
		close(client);
	}
	return unused;
}

/* In a thread, because the answer matters most while the watch waits for a server. */
void
begin_to_tell_reach(void)
{
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(REACH_PORT)};
	pthread_t thread;
	int on = 1;

	listener = socket(AF_INET, SOCK_STREAM, 0);
	if (setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
		bind(listener, (struct sockaddr *) &address, sizeof address) != 0 || listen(listener, SOMAXCONN) != 0 ||
		pthread_create(&thread, NULL, answer_all, NULL) != 0)
	{
		perror("pgraft-lookup: listen for the exporter");
		exit(1);
	}
}
