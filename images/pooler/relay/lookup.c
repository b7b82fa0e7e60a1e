/*
 * lookup.c
 *	  Passes the connections in which PgBouncer looks passwords up to pgraft-lookup, whose socket is named by the
 *	  variable PGRAFT_LOOKUP_SOCKET.
 *
 * PgBouncer has one address for all roles of a database, so they arrive here first.
 */
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include "relay.h"

static void
send_connection(const char *path, int connection, const Startup *request)
{
	_Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof connection)] = {0};
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	struct iovec text = {.iov_base = (void *) request->bytes, .iov_len = request->size};
	struct msghdr datagram = {.msg_name = &address,
							  .msg_namelen = sizeof address,
							  .msg_iov = &text,
							  .msg_iovlen = 1,
							  .msg_control = control,
							  .msg_controllen = sizeof control};
	struct cmsghdr *header = CMSG_FIRSTHDR(&datagram);
	int sender = socket(AF_UNIX, SOCK_DGRAM, 0);

	snprintf(address.sun_path, sizeof address.sun_path, "%s", path);
	header->cmsg_level = SOL_SOCKET;
	header->cmsg_type = SCM_RIGHTS;
	header->cmsg_len = CMSG_LEN(sizeof connection);
	memcpy(CMSG_DATA(header), &connection, sizeof connection);
	if (sendmsg(sender, &datagram, MSG_DONTWAIT) < 0)
		perror("pgraft-relay: pass a connection to pgraft-lookup");
	close(sender);
}

bool
pass_to_lookup(const uv_handle_t *client, const Startup *request)
{
	static const char auth_user[] = "\0user\0pg_lookup";
	const char *path = getenv("PGRAFT_LOOKUP_SOCKET");
	uv_os_fd_t connection;

	if (path == NULL || memmem(request->bytes, request->size, auth_user, sizeof auth_user) == NULL)
		return false;
	if (uv_fileno(client, &connection) == 0)
		send_connection(path, connection, request);
	return true;
}
