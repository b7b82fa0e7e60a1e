/*
 * postmaster_probe.c
 *	  See postmaster_probe.h.
 *
 * The probe connects to the local socket and asks for TLS.  The new process answers that before it looks at the
 * server's state or takes one of max_connections, and exits in silence when nothing follows.
 */
#include "postgres.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "libpq/libpq-be.h"
#include "libpq/pqcomm.h"
#include "miscadmin.h"
#include "port/pg_bswap.h"
#include "postmaster/postmaster.h"

#include "server/postmaster_probe.h"
#include "server/shared.h"

#define PROBE_INTERVAL_MS 2000

static emit_log_hook_type previous_log_hook;
static int connection = -1;
static int64_t began_ms;
static PgraftProgressSign sign;

static bool
is_probed(void)
{
	struct ucred peer;
	socklen_t size = sizeof peer;

	return MyProcPort != NULL && getsockopt(MyProcPort->sock, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 &&
		   peer.pid != 0 && peer.pid == pgraft_shared->consensus_pid;
}

/* With log_connections each probe would leave a line. */
static void
hide_probe(ErrorData *report)
{
	if (report->message_id != NULL && strcmp(report->message_id, "connection received: host=%s") == 0 && is_probed())
		report->output_to_server = false;
	else if (previous_log_hook)
		previous_log_hook(report);
}

void
pgraft_postmaster_probe_install(void)
{
	previous_log_hook = emit_log_hook;
	emit_log_hook = hide_probe;
}

static void
end_probe(void)
{
	if (connection >= 0)
		close(connection);
	connection = -1;
}

/* A full queue of connections counts as waiting.  Any other failure says nothing about the postmaster. */
static void
begin_probe(void)
{
	const uint32 request[2] = {pg_hton32(sizeof request), pg_hton32(NEGOTIATE_SSL_CODE)};
	struct sockaddr_un address = {.sun_family = AF_UNIX};

	snprintf(address.sun_path, sizeof address.sun_path, "%s/.s.PGSQL.%d", Unix_socket_directories, PostPortNumber);
	connection = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (connection < 0 || connect(connection, (struct sockaddr *) &address, sizeof address) != 0)
	{
		sign.awaited = errno == EAGAIN;
		end_probe();
		return;
	}
	sign.awaited = true;
	if (send(connection, request, sizeof request, MSG_NOSIGNAL) < 0 || shutdown(connection, SHUT_WR) != 0)
		end_probe();
}

/* A postmaster that cannot fork sends an error itself.  That is no progress, and the next probe goes on waiting. */
static void
read_answer(void)
{
	char answer;
	const ssize_t size = recv(connection, &answer, 1, 0);

	if (size < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (size == 1 && answer == 'N')
		sign = (PgraftProgressSign){.mark = sign.mark + 1};
	end_probe();
}

PgraftProgressSign
pgraft_probe_postmaster(int64_t now_ms)
{
	if (connection >= 0)
		read_answer();
	else if (now_ms - began_ms >= PROBE_INTERVAL_MS)
	{
		began_ms = now_ms;
		begin_probe();
	}
	return sign;
}
