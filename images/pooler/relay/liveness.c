/*
 * liveness.c
 *	  Detects a peer that is cut off from the network.
 *
 * TCP_USER_TIMEOUT cannot be used for this.  It also expires while a live server advertises a zero window, as it does
 * when a COPY waits for a lock or for flow control.
 */
#include <netinet/in.h>
#include <netinet/tcp.h>

#include "relay.h"

#define SILENCE_MS		  3000
#define CLIENT_SILENCE_MS 40000

static void
enable_keepalive(uv_tcp_t *tcp, int idle_seconds, int interval_seconds, int probes)
{
	static const int on = 1;
	uv_os_fd_t fd;

	if (uv_fileno((uv_handle_t *) tcp, &fd) != 0)
		return;
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_seconds, sizeof idle_seconds);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval_seconds, sizeof interval_seconds);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
	setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
}

void
enable_quick_keepalive(uv_tcp_t *tcp)
{
	enable_keepalive(tcp, 1, 1, 2);
}

void
enable_patient_keepalive(uv_tcp_t *tcp)
{
	enable_keepalive(tcp, 60, 10, 6);
}

void
enable_client_keepalive(uv_tcp_t *tcp)
{
	enable_keepalive(tcp, 20, 5, 4);
}

static bool
is_silent(const uv_tcp_t *tcp, uint32_t milliseconds)
{
	struct tcp_info info;
	socklen_t size = sizeof info;
	uv_os_fd_t fd;

	if (uv_fileno((const uv_handle_t *) tcp, &fd) != 0 || getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0)
		return false;
	/* A live peer acknowledges each window probe, so at most one is outstanding. */
	return info.tcpi_last_ack_recv > milliseconds && (info.tcpi_retransmits > 0 || info.tcpi_probes > 1);
}

bool
is_unreachable(const uv_tcp_t *tcp)
{
	return is_silent(tcp, SILENCE_MS);
}

bool
is_dead_client(const uv_tcp_t *tcp)
{
	return is_silent(tcp, CLIENT_SILENCE_MS);
}
