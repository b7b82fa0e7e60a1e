/*
 * main.c
 *	  The program pgraft-relay, see relay.h.
 *
 * usage: pgraft-relay <Unix socket to listen on> <port of the servers>
 *		  pgraft-relay <address to listen on, or *> <port to listen on> <port of the servers>
 *
 * The first form serves PgBouncer, the second is the session address.
 *
 * Reads commands from standard input, one a line, and exits at its end.
 *	 lead [<server>...]		new connections go to these, round robin; without a server they wait
 *	 hold					like "lead" without a server, but all kept connections must end (first form only)
 *	 cut <server>...		close the connections to these
 *	 backends <server> <pipe>	write the process ids of the pooled sessions on that server to a named pipe
 *	 outdate				like the last "lead", but the open connections count as ones to another server
 *	 port <number>			the servers' port, from the next "lead" on
 *	 tls [<authority>]		new connections use TLS and trust that PEM file; without one they are plain (first form only)
 *	 peer <id> <address> <port>	pass the cancel requests with that peer_id to the PgBouncer there (first form only)
 *	 allow <range>			add a CIDR range to the next list of the clients' addresses
 *	 restrict				admit only the clients in that list, and close the connections of others (second form only)
 *	 verify [<name>]		their certificates must have that name; without one, the name of each server
 *	 kept <key>, shared <key>	from PgBouncer: that connection now stays with one client, or no longer does (first form only)
 *
 * After the n-th "lead", "hold" or "outdate" the first form prints "drained <n>" as soon as no connection to another
 * server is left.
 *
 * A "lead" to any server ends the kept connections to the other servers.  A "lead" without a server leaves all kept
 * connections alone, and so does "outdate".  PgBouncer gets these orders through the named pipe $PGRAFT_BOUNCER_PIPE.
 */
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "relay.h"

bool serves_pool;

void
fail(const char *what, const char *why)
{
	fprintf(stderr, "pgraft-relay: %s: %s\n", what, why);
	exit(1);
}

static void
list_backends(char *arguments)
{
	char *pipe = NULL;
	const char *name = strtok_r(arguments, " ", &pipe);
	const Server *server = name == NULL ? NULL : find_server(name);

	report_backends(server, pipe);
}

static void
add_peer(const char *arguments)
{
	char address[16];
	int id;
	int port;

	if (sscanf(arguments, "%5d %15s %5d", &id, address, &port) == 3)
		set_peer(id, address, port);
}

static void
execute(char *line)
{
	static unsigned long routes;
	char *rest = NULL;
	const char *word = strtok_r(line, " ", &rest);
	bool holds = word != NULL && strcmp(word, "hold") == 0 && serves_pool;
	bool leads = holds || (word != NULL && strcmp(word, "lead") == 0);
	bool has_target = false;

	if (word != NULL && strcmp(word, "backends") == 0)
	{
		list_backends(rest);
		return;
	}
	if (word != NULL && strcmp(word, "port") == 0)
	{
		servers_begin(atoi(rest));
		return;
	}
	if (word != NULL && strcmp(word, "tls") == 0 && serves_pool)
	{
		tls_trust(strtok_r(NULL, "", &rest));
		if (tls_is_on())
			close_plain_lookups();
		return;
	}
	if (word != NULL && strcmp(word, "verify") == 0)
	{
		tls_expect_name(strtok_r(NULL, " ", &rest));
		return;
	}
	if (word != NULL && strcmp(word, "peer") == 0 && serves_pool)
	{
		add_peer(rest);
		return;
	}
	if (word != NULL && strcmp(word, "allow") == 0)
	{
		allow_range(strtok_r(NULL, " ", &rest));
		return;
	}
	if (word != NULL && strcmp(word, "restrict") == 0 && !serves_pool)
	{
		restrict_to_allowed();
		cut_refused_clients();
		return;
	}
	if (word != NULL && strcmp(word, "outdate") == 0)
	{
		outdate_connections();
		report_when_drained(++routes);
		return;
	}
	if (word != NULL && (strcmp(word, "kept") == 0 || strcmp(word, "shared") == 0) && serves_pool)
	{
		set_kept(strtoull(rest, NULL, 16), strcmp(word, "kept") == 0);
		return;
	}
	if (!leads && (word == NULL || strcmp(word, "cut") != 0))
		fail("unknown command", word == NULL ? "" : word);
	if (leads)
		clear_targets();
	while ((word = strtok_r(NULL, " ", &rest)) != NULL)
	{
		Server *server = server_named(word);

		has_target = leads;
		if (leads)
			add_target(server);
		else
			cut_connections(server);
	}
	if (has_target && serves_pool)
		leave_other_servers();
	if (leads && serves_pool)
	{
		set_dismissal(holds || has_target);
		report_when_drained(++routes);
	}
}

static void
read_commands(uv_stream_t *unused, ssize_t size, const uv_buf_t *text)
{
	static char line[4096];
	static size_t length;

	(void) unused;
	if (size < 0)
		exit(0);
	for (ssize_t i = 0; i < size; i++)
	{
		if (text->base[i] != '\n')
		{
			if (length == sizeof line - 1)
				fail("read a command", "it is too long");
			line[length++] = text->base[i];
			continue;
		}
		line[length] = '\0';
		length = 0;
		execute(line);
	}
}

static void
provide_text(uv_handle_t *unused, size_t wanted, uv_buf_t *buffer)
{
	static char text[4096];

	(void) unused;
	(void) wanted;
	*buffer = uv_buf_init(text, sizeof text);
}

void
expect_done(int status, const char *what)
{
	if (status != 0)
		fail(what, uv_strerror(status));
}

int
main(int argc, char **argv)
{
	uv_pipe_t commands;

	if (argc < 3 || argc > 4 || atoi(argv[2]) <= 0 || atoi(argv[argc - 1]) <= 0)
		fail("use", "pgraft-relay (<socket> | <address> <port>) <port of the servers>");
	serves_pool = argc == 3;
	/* A write to a closed socket must fail that connection, not the whole pooler. */
	signal(SIGPIPE, SIG_IGN);
	servers_begin(atoi(argv[argc - 1]));
	connections_begin();
	if (serves_pool)
	{
		open_bouncer_pipe(getenv("PGRAFT_BOUNCER_PIPE"));
		listen_on_socket(argv[1]);
	}
	else
		listen_on_port(argv[1], atoi(argv[2]));
	expect_done(uv_pipe_init(uv_default_loop(), &commands, 0), "read commands");
	expect_done(uv_pipe_open(&commands, STDIN_FILENO), "read commands");
	expect_done(uv_read_start((uv_stream_t *) &commands, provide_text, read_commands), "read commands");
	return uv_run(uv_default_loop(), UV_RUN_DEFAULT);
}
