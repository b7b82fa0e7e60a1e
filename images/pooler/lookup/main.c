/*
 * main.c
 *	  The program pgraft-lookup, which runs PgBouncer's password lookup: for the client's database, and again on the next
 *	  server if its server dies.
 *
 * usage: pgraft-lookup <Unix socket to listen on> <libpq connection string>
 *		  pgraft-lookup watch <state file of pgraft-pooler> <libpq connection string> <the same for the console of PgBouncer>
 *
 * watch.c has the second form, and this file the first.
 *
 * Standard input has the password with which PgBouncer logs in here.
 *
 * PgBouncer runs auth_query at every client login, and rejects the client if that connection breaks.  The query only
 * reads, so it is safe to repeat.  pgraft-relay cannot do that, because a SCRAM login cannot be replayed.  Here libpq
 * logs in, and the messages then bypass it.
 *
 * auth_query gets only the role's name, but PgBouncer runs it in a connection to the client's database.  pgraft-relay
 * passes those connections here (relay/lookup.c).  The query then runs in the database of the connection string, and
 * finds the name of the client's in the setting pgraft_pooler.database.
 *
 * One process for each of PgBouncer's connections.
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <libpq-fe.h>

#include "watch.h"

/* Bounds refusals only.  While there is no server, a single attempt waits in the relay. */
#define ATTEMPTS 30
#define RETRY_US 100000
/* Length and protocol version. */
#define STARTUP_HEADER 8
/* Type and length. */
#define MESSAGE_HEADER 5

typedef struct Messages
{
	size_t size;
	char bytes[16 * 1024];
} Messages;

static char password[128];
static const char *connection_string;
static char options[256];
static int bouncer;
static PGconn *server;

/* --- messages --- */

static bool
read_bytes(int from, Messages *into, size_t size)
{
	if (size > sizeof into->bytes - into->size)
		return false;
	if (size > 0 && recv(from, into->bytes + into->size, size, MSG_WAITALL) != (ssize_t) size)
		return false;
	into->size += size;
	return true;
}

/* Reads a length, which counts itself, and the bytes that follow. */
static bool
read_body(int from, Messages *into)
{
	uint32_t length;

	if (!read_bytes(from, into, sizeof length))
		return false;
	memcpy(&length, into->bytes + into->size - sizeof length, sizeof length);
	return ntohl(length) >= sizeof length && read_bytes(from, into, ntohl(length) - sizeof length);
}

/* Reads up to and including a message of one of these types. */
static bool
read_until(int from, Messages *into, const char *types)
{
	size_t start;

	into->size = 0;
	do
	{
		start = into->size;
		if (!read_bytes(from, into, 1) || !read_body(from, into))
			return false;
	} while (strchr(types, into->bytes[start]) == NULL);
	return true;
}

static bool
write_bytes(int to, const void *bytes, size_t size)
{
	return send(to, bytes, size, MSG_NOSIGNAL) == (ssize_t) size;
}

static void
reply(char type, const char *body, size_t size)
{
	uint32_t length = htonl(size + sizeof length);

	if (!write_bytes(bouncer, &type, 1) || !write_bytes(bouncer, &length, sizeof length) ||
		!write_bytes(bouncer, body, size))
		exit(0);
}

/* Ends the connection with an ErrorResponse, which PgBouncer logs. */
static void
refuse(const char *why)
{
	char body[512];
	int size = snprintf(body, sizeof body, "SFATAL%cC08004%cM%.400s%c", 0, 0, why, 0);

	reply('E', body, (size_t) size + 1);
	exit(1);
}

/* --- one connection of PgBouncer --- */

/* NULL if the startup packet lacks it. */
static const char *
parameter_of(const Messages *startup, const char *wanted)
{
	const char *end = startup->bytes + startup->size;
	const char *name = startup->bytes + STARTUP_HEADER;

	if (startup->size <= STARTUP_HEADER || end[-1] != '\0')
		return NULL;
	while (name < end)
	{
		const char *value = name + strlen(name) + 1;

		if (value >= end)
			return NULL;
		if (strcmp(name, wanted) == 0)
			return value;
		name = value + strlen(value) + 1;
	}
	return NULL;
}

/*
 * The client chooses the name, so each byte is escaped: a space would begin another option.  The role has the other
 * settings of our sessions (scripts/operations/clients/companions.ts).
 */
static bool
set_options(const char *database)
{
	char *end = stpcpy(options, "-clocal_preload_libraries= -cpgraft_pooler.database=");

	if (database == NULL || 2 * strlen(database) >= sizeof options - strlen(options))
		return false;
	for (; *database != '\0'; database++)
	{
		*end++ = '\\';
		*end++ = *database;
	}
	*end = '\0';
	return true;
}

/* No client of the relay but PgBouncer may get the role that reads all verifiers. */
static bool
knows_password(void)
{
	static Messages answer;
	size_t size = strlen(password) + 1;

	reply('R', "\0\0\0\3", 4); /* AuthenticationCleartextPassword */
	return read_until(bouncer, &answer, "p") && answer.size == MESSAGE_HEADER + size &&
		   memcmp(answer.bytes + MESSAGE_HEADER, password, size) == 0;
}

/* libpq reads the password file at each attempt, so a login also outlasts a change of the role's password. */
static void
connect_to_server(void)
{
	const char *names[] = {"dbname", "options", NULL};
	const char *values[] = {connection_string, options, NULL};

	for (int attempt = 0; attempt < ATTEMPTS; attempt++)
	{
		PQfinish(server);
		server = PQconnectdbParams(names, values, true);
		if (PQstatus(server) == CONNECTION_OK)
		{
			fcntl(PQsocket(server), F_SETFL, 0); /* blocking */
			return;
		}
		usleep(RETRY_US);
	}
	refuse(PQerrorMessage(server));
}

/* PgBouncer gets nothing of a response until ReadyForQuery, so it never sees part of a failed attempt. */
static void
run_query(const Messages *request, Messages *response)
{
	for (int attempt = 0; attempt < ATTEMPTS; attempt++)
	{
		if (write_bytes(PQsocket(server), request->bytes, request->size) && read_until(PQsocket(server), response, "Z"))
			return;
		connect_to_server();
	}
	refuse("the password lookup keeps losing its server");
}

static void
serve(const Messages *startup)
{
	static const char parameter[] = "integer_datetimes\0on";
	static Messages request;
	static Messages response;

	fcntl(bouncer, F_SETFL, 0); /* blocking */
	if (!knows_password())
		refuse("this role name is reserved for the pooler");
	if (!set_options(parameter_of(startup, "database")))
		refuse("the name of the database is missing or too long");
	/* Before the reply: PgBouncer logs in one connection at a time, so processes do not pile up during an outage. */
	connect_to_server();
	reply('R', "\0\0\0\0", 4);				 /* AuthenticationOk */
	reply('S', parameter, sizeof parameter); /* ParameterStatus: PgBouncer relies on at least one */
	reply('Z', "I", 1);						 /* ReadyForQuery */
	/* A request ends with Sync, or is a simple Query. */
	while (read_until(bouncer, &request, "SQ"))
	{
		run_query(&request, &response);
		if (!write_bytes(bouncer, response.bytes, response.size))
			break;
	}
	PQfinish(server);
}

/* One datagram has a connection and the startup packet that was read from it.  Returns -1 on an error. */
static int
receive_connection(int listener, Messages *startup)
{
	_Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
	struct iovec text = {.iov_base = startup->bytes, .iov_len = sizeof startup->bytes};
	struct msghdr datagram = {
		.msg_iov = &text, .msg_iovlen = 1, .msg_control = control, .msg_controllen = sizeof control};
	ssize_t size = recvmsg(listener, &datagram, 0);
	int connection;

	if (size < 0 || CMSG_FIRSTHDR(&datagram) == NULL)
		return -1;
	startup->size = (size_t) size;
	memcpy(&connection, CMSG_DATA(CMSG_FIRSTHDR(&datagram)), sizeof connection);
	return connection;
}

int
main(int argc, char **argv)
{
	static Messages startup;
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int listener = socket(AF_UNIX, SOCK_DGRAM, 0);

	if (argc == 5 && strcmp(argv[1], "watch") == 0)
	{
		begin_to_count_waiting(argv[4]);
		watch_servers(argv[2], argv[3]);
	}
	if (argc != 3 || strlen(argv[1]) >= sizeof address.sun_path || scanf("%127s", password) != 1)
	{
		fputs("pgraft-lookup: use: pgraft-lookup <socket> <connection string>, with a password on standard input\n",
			  stderr);
		return 1;
	}
	strcpy(address.sun_path, argv[1]);
	connection_string = argv[2];
	unlink(address.sun_path);
	if (bind(listener, (struct sockaddr *) &address, sizeof address) != 0)
	{
		perror("pgraft-lookup: bind");
		return 1;
	}
	signal(SIGCHLD, SIG_IGN); /* no zombies */
	while ((bouncer = receive_connection(listener, &startup)) >= 0)
	{
		if (fork() == 0)
		{
			close(listener);
			serve(&startup);
			return 0;
		}
		close(bouncer);
	}
	perror("pgraft-lookup: receive a connection");
	return 1;
}
