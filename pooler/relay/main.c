/*
 * main.c
 *	  The program pgraft-relay, see relay.h.
 *
 * usage: pgraft-relay <Unix socket to listen on> <port of the servers>
 *
 * Orders are lines of standard input; at its end the program ends.
 *	 lead [<server>...]		new connections go to these in turns; to none: they wait
 *	 cut <server>...		connections to these end
 */
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "relay.h"

void
fail(const char *what, const char *why)
{
	fprintf(stderr, "pgraft-relay: %s: %s\n", what, why);
	exit(1);
}

static void
obey(char *line)
{
	char *rest = NULL;
	const char *word = strtok_r(line, " ", &rest);
	bool leads = word != NULL && strcmp(word, "lead") == 0;

	if (!leads && (word == NULL || strcmp(word, "cut") != 0))
		fail("unknown order", word == NULL ? "" : word);
	if (leads)
		servers_lead_nowhere();
	while ((word = strtok_r(NULL, " ", &rest)) != NULL)
	{
		Server *server = server_named(word);

		if (leads)
			server_leads(server);
		else
			cut_connections(server);
	}
}

static void
order_came(uv_stream_t *unused, ssize_t size, const uv_buf_t *text)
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
				fail("read an order", "it is too long");
			line[length++] = text->base[i];
			continue;
		}
		line[length] = '\0';
		length = 0;
		obey(line);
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

static void
expect_done(int status, const char *what)
{
	if (status != 0)
		fail(what, uv_strerror(status));
}

int
main(int argc, char **argv)
{
	uv_pipe_t orders;
	uv_pipe_t listener;

	if (argc != 3 || atoi(argv[2]) <= 0)
		fail("use", "pgraft-relay <socket> <port>");
	/* A write to a closed socket must fail that connection, not the whole pooler. */
	signal(SIGPIPE, SIG_IGN);
	servers_begin(atoi(argv[2]));
	connections_begin();
	unlink(argv[1]);
	expect_done(uv_pipe_init(uv_default_loop(), &listener, 0), "make a socket");
	expect_done(uv_pipe_bind(&listener, argv[1]), argv[1]);
	expect_done(uv_listen((uv_stream_t *) &listener, 128, connection_comes), argv[1]);
	expect_done(uv_pipe_init(uv_default_loop(), &orders, 0), "read orders");
	expect_done(uv_pipe_open(&orders, STDIN_FILENO), "read orders");
	expect_done(uv_read_start((uv_stream_t *) &orders, provide_text, order_came), "read orders");
	return uv_run(uv_default_loop(), UV_RUN_DEFAULT);
}
